/** The daemon's statecharts and inspector, on a simulated cluster that runs in real time. */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { createClusterFacts } from '../../src/inspector/cluster-facts.ts';
import type { Clock } from '#inspector/clock.ts';
import { createControls } from '#inspector/control.ts';
import { createFactsTeller } from '#inspector/facts-teller.ts';
import { createFeed, type Feed } from '#inspector/feed.ts';
import { createRedactor } from '#inspector/plain.ts';
import { startInspector, type InspectorServer } from '#inspector/server.ts';
import { createXStateSource, type XStateSource } from '#inspector/xstate-source.ts';
import { eventSchemas } from '../../src/machines/shared/event-schemas.ts';
import type { ClusterActor } from '../../src/sim/daemons.ts';
import { SimWorld } from '../../src/sim/world.ts';

/** Where the launcher puts the built page. */
export const pageFolder = join(import.meta.dirname, '../../node_modules/.regent-page');
/** Interval at which the virtual clock catches up with the real one. */
const catchUpMs = 10;
/** The token that permits sending events. */
const controlToken = randomUUID();

export class SimInspector implements AsyncDisposable {
  readonly world: SimWorld;
  readonly feed: Feed;
  readonly clock: Clock;
  #server: InspectorServer | null = null;
  readonly #allowControl: boolean;
  #source: XStateSource | null = null;
  readonly #beganMs = Date.now();
  #isOpen = true;
  #running: Promise<void> = Promise.resolve();

  constructor({
    seed = 7,
    size = 3,
    control = false,
  }: { readonly seed?: number; readonly size?: number; readonly control?: boolean } = {}) {
    if (!existsSync(join(pageFolder, 'index.html')))
      throw new Error('The page is not built: run `./regent test browser`, which builds it.');
    this.#allowControl = control;
    this.world = new SimWorld({ seed, size, agents: 3, inspect: (place, actor) => this.#watch(place, actor) });
    this.clock = {
      now: () => this.#beganMs + this.world.clock.now(),
      after: (delayMs, run) => {
        const timer = setTimeout(run, delayMs);
        return () => clearTimeout(timer);
      },
    };
    this.feed = createFeed({ clock: this.clock, run: randomUUID(), title: 'regent', source: 'demo' });
  }

  /** Resolves once the cluster is healthy and the inspector listens. */
  static async open(options: ConstructorParameters<typeof SimInspector>[0] = {}): Promise<SimInspector> {
    const inspector = new SimInspector(options);
    inspector.world.startDaemon();
    await inspector.world.run(60_000, () => inspector.world.isHealthy());
    const redactor = createRedactor();
    inspector.#server = await startInspector({
      feed: inspector.feed,
      clock: inspector.clock,
      host: '127.0.0.1',
      port: 0,
      token: randomUUID(),
      pageFolder,
      redactor,
      ...(inspector.#allowControl && {
        control: {
          token: controlToken,
          controls: createControls({
            feed: inspector.feed,
            clock: inspector.clock,
            redactor,
            actorOf: (id) => inspector.#source?.actor(id),
            schemas: eventSchemas,
          }),
        },
      }),
    });
    inspector.#running = inspector.#advance();
    return inspector;
  }

  get url(): string {
    const url = this.#server?.url ?? '';
    return this.#allowControl ? url.replace(/token=.*/, `token=${controlToken}`) : url;
  }

  /** The URL at which other XState programs connect. */
  get programUrl(): string {
    return this.#server?.programUrl ?? '';
  }

  /** Watches an XState 4 program that serves its events at this URL. */
  watch(url: string): void {
    this.#server?.watch(url);
  }

  /** Kills a follower, and returns its task id. */
  killFollower(): string {
    const victim = this.world.containers.living.find(({ taskId }) => taskId !== this.world.leader);
    if (victim === undefined) throw new Error('there is no follower');
    this.world.kill(victim.taskId);
    return victim.taskId;
  }

  async whole(): Promise<void> {
    for (let waitedMs = 0; !this.world.isHealthy(); waitedMs += 50) {
      if (waitedMs > 120_000) throw new Error(`not healthy: ${this.world.failedCheck() ?? ''}`);
      await pause(50);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOpen = false;
    await this.#running;
    await this.#server?.close();
  }

  #watch(place: string, actor: () => ClusterActor): XStateSource['inspect'] {
    const redactor = createRedactor();
    const factsOf = createClusterFacts({ clock: this.clock, masters: ['10.0.0.1:5050'], daemon: { id: place, pid: null } });
    this.#source = createXStateSource({
      feed: this.feed,
      clock: this.clock,
      redactor,
      program: { id: place, kind: 'native', label: place },
      facts: createFactsTeller({ feed: this.feed, clock: this.clock, redactor, facts: (events) => factsOf(actor().getSnapshot(), events) }),
      onTrouble: (error) => {
        throw error;
      },
    });
    return this.#source.inspect;
  }

  async #advance(): Promise<void> {
    const aheadMs = this.world.clock.now();
    const beganMs = Date.now();
    while (this.#isOpen) {
      const behindMs = Date.now() - beganMs + aheadMs - this.world.clock.now();
      if (behindMs > 0) await this.world.run(behindMs);
      await pause(catchUpMs);
    }
  }
}
