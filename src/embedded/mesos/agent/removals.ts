/**
 * Containers that have to go, with their addresses. What is to be removed is written down first and forgotten once it is removed, so
 * a datastore or an engine that is away, or an agent that dies meanwhile, leaves no address taken: it is tried again.
 */
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { log } from '../http.ts';
import { readCheckpoints } from './checkpoints.ts';
import type { Cni } from './cni.ts';
import type { NetworkInfo } from './container-config.ts';
import { DockerError, type Docker } from './docker.ts';

export interface Removal {
  readonly taskId: string;
  /** `null`: the container has no CNI network. */
  readonly network: NetworkInfo | null;
  readonly cniId: string;
  /** `null`: no container was made yet. */
  readonly dockerId: string | null;
}

/** Before the first repetition, doubled with each, up to the longest; milliseconds. */
const againMs = { shortest: 500, longest: 5_000 } as const;

export class Removals {
  readonly #folder: string;
  readonly #docker: Docker;
  readonly #cni: Cni;
  readonly #pending = new Map<string, Removal>();

  constructor(folder: string, docker: Docker, cni: Cni) {
    this.#folder = folder;
    this.#docker = docker;
    this.#cni = cni;
  }

  /** Goes on with what an agent before this one did not come to the end of. */
  resume(): void {
    mkdirSync(this.#folder, { recursive: true });
    for (const removal of readCheckpoints(this.#folder)) void this.remove(removal as Removal);
  }

  isRemoving(dockerId: string): boolean {
    return [...this.#pending.values()].some((removal) => removal.dockerId === dockerId);
  }

  /** Resolves after the first try, whatever came of it: what failed is repeated. */
  async remove(removal: Removal): Promise<void> {
    if (this.#pending.has(removal.cniId)) return;
    this.#pending.set(removal.cniId, removal);
    this.#note(removal);
    await this.#try(removal, againMs.shortest, '');
  }

  async #try(removal: Removal, nextMs: number, before: string): Promise<void> {
    const trouble = await this.#attempt(removal);
    if (trouble === '') {
      this.#pending.delete(removal.cniId);
      rmSync(this.#file(removal), { force: true });
      if (before !== '') log('container removed after a retry', { taskId: removal.taskId });
      return;
    }
    if (trouble !== before) log('cannot remove a container, retrying', { taskId: removal.taskId, error: trouble });
    setTimeout(() => void this.#try(removal, Math.min(2 * nextMs, againMs.longest), trouble), nextMs).unref();
  }

  /** Why something of it is still there; empty where nothing is. A network that stays does not keep its container. */
  async #attempt({ network, cniId, dockerId }: Removal): Promise<string> {
    const failed: string[] = [];
    const note = (error: unknown): void => void failed.push(String(error));
    if (network !== null) await this.#cni.del(network, cniId, '').catch(note);
    if (dockerId !== null)
      await this.#docker.remove(dockerId).catch((error: unknown) => {
        if (!(error instanceof DockerError && error.status === 404)) note(error);
      });
    return failed.join('; ');
  }

  /** Whole or not at all. Where even that fails, it is at least tried for as long as this agent lives. */
  #note(removal: Removal): void {
    const file = this.#file(removal);
    try {
      mkdirSync(this.#folder, { recursive: true });
      writeFileSync(`${file}.new`, JSON.stringify(removal));
      renameSync(`${file}.new`, file);
    } catch (error) {
      log('cannot checkpoint the pending removal', { taskId: removal.taskId, error: String(error) });
    }
  }

  #file({ cniId }: Removal): string {
    return join(this.#folder, `${cniId}.json`);
  }
}
