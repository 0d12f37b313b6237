/** A user who keeps saving and reading files while faults happen. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '../../../support/deadline.ts';
import type { JupyterClient } from './jupyter-client.ts';
import { SaveLedger } from './save-ledger.ts';
import { ServingWatch } from './serving-watch.ts';
import type { Site } from './site.ts';

const intervalMs = 200;
/** Each file is overwritten this often and then kept, so that a later save cannot hide the loss of an earlier one. */
const savesPerFile = 20;

export interface Experience {
  requests: number;
  saves: number;
  readonly failures: string[];
  /** The longest time between two acknowledged saves. */
  downtimeMs: number;
  readonly jupyters: ReadonlySet<string>;
}

export const describeExperience = ({ saves, failures, requests, downtimeMs }: Experience): string =>
  `${saves} saves, ${failures.length} of ${requests} requests failed, longest gap ${(downtimeMs / 1000).toFixed(1)} s`;

export class User {
  readonly #site: Site;
  readonly #client: JupyterClient;
  readonly #ledger = new SaveLedger();
  readonly #prefix = randomUUID().slice(0, 8);
  readonly #violations: string[] = [];
  #saves = 0;
  #pause: Promise<unknown> = Promise.resolve();

  constructor(site: Site, client: JupyterClient) {
    this.#site = site;
    this.#client = client;
  }

  /** Rejects if an acknowledged save, also of an earlier call, is lost or stale, or if two Jupyters served. Requests may fail. */
  async worksDuring(work: () => Promise<unknown>): Promise<Experience> {
    const watch = new ServingWatch(this.#site);
    const experience: Experience = { requests: 0, saves: 0, failures: [], downtimeMs: 0, jupyters: watch.seen };
    const stop = new AbortController();
    const loops = Promise.all([this.#keepSaving(experience, stop.signal), this.#keepWatching(watch, stop.signal)]);
    try {
      await this.saved();
      await work();
      await this.saved();
    } catch (cause) {
      const details = [String(cause), describeExperience(experience), ...experience.failures.slice(-3), ...this.#violations.splice(0)];
      throw new Error(details.join('\n'), { cause });
    } finally {
      stop.abort();
      await loops;
    }
    for (const file of this.#ledger.files) await this.#readBack(file);
    assert.deepEqual(this.#violations.splice(0), []);
    assert.notEqual(watch.seen.size, 0, 'the watch found no Jupyter');
    return experience;
  }

  /** Within `worksDuring`, resolves when a save that began after this call has been acknowledged. */
  async saved(withinMs = 180_000): Promise<void> {
    const wanted = this.#saves + 2;
    await until('a save succeeds', () => this.#saves >= wanted, withinMs, 50);
  }

  /** The pause counts as a gap between saves. */
  async pausesFor(work: Promise<void>): Promise<void> {
    this.#pause = Promise.allSettled([work]);
    await work;
  }

  async #keepSaving(experience: Experience, signal: AbortSignal): Promise<void> {
    let savedAtMs = performance.now();
    let unread: string | null = null;
    while (!signal.aborted) {
      await this.#pause;
      experience.requests += 1;
      try {
        // After a failure the read comes first, so that it sees what the failover left.
        if (unread !== null) {
          await this.#readBack(unread);
          unread = null;
          continue;
        }
        unread = `${this.#prefix}-${Math.floor(this.#saves / savesPerFile)}.txt`;
        const content = this.#ledger.begin(unread);
        await this.#client.save(unread, content);
        this.#ledger.acknowledge(unread, content);
        this.#saves += 1;
        experience.saves += 1;
        experience.downtimeMs = Math.max(experience.downtimeMs, performance.now() - savedAtMs);
        savedAtMs = performance.now();
      } catch (error) {
        experience.failures.push(stamped(String(error)));
      }
      await delay(intervalMs);
    }
  }

  async #keepWatching(watch: ServingWatch, signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await delay(intervalMs)) this.#record(await watch.check());
  }

  async #readBack(file: string): Promise<void> {
    this.#record(this.#ledger.check(file, await this.#client.read(file)));
  }

  #record(violation: string | null): void {
    if (violation !== null) this.#violations.push(stamped(violation));
  }
}

const stamped = (message: string): string => `${new Date().toISOString()} ${message}`;
