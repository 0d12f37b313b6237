/**
 * Removes containers and releases their addresses. A removal is checkpointed first and retried until it succeeds, so that an outage of the
 * datastore or of Docker, or a crash of the agent, cannot leak an address.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { replaceFile } from '../../../util/files.ts';
import { log } from '../http.ts';
import { readCheckpoints } from './checkpoints.ts';
import type { Cni } from './cni.ts';
import type { NetworkInfo } from './container-config.ts';
import { DockerError, type Docker } from './docker.ts';

export interface Removal {
  readonly taskId: string;
  /** `null` if the container has no CNI network. */
  readonly network: NetworkInfo | null;
  readonly cniId: string;
  /** `null` if no container was created. */
  readonly dockerId: string | null;
}

/** The retry delay doubles from `shortest` up to `longest`. */
const backoffMs = { shortest: 500, longest: 5_000 } as const;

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

  /** Resumes the removals that a previous agent process left unfinished. */
  resume(): void {
    mkdirSync(this.#folder, { recursive: true });
    for (const removal of readCheckpoints(this.#folder)) void this.remove(removal as Removal);
  }

  isRemoving(dockerId: string): boolean {
    return [...this.#pending.values()].some((removal) => removal.dockerId === dockerId);
  }

  /** Resolves after the first attempt, even if it failed. Retries continue in the background. */
  async remove(removal: Removal, delayMs = 0): Promise<void> {
    if (this.#pending.has(removal.cniId)) return;
    this.#pending.set(removal.cniId, removal);
    this.#note(removal);
    if (delayMs > 0) await delay(delayMs);
    await this.#try(removal, backoffMs.shortest, '');
  }

  async #try(removal: Removal, nextMs: number, previousFailure: string): Promise<void> {
    const failure = await this.#attempt(removal);
    if (failure === '') {
      this.#pending.delete(removal.cniId);
      rmSync(this.#file(removal), { force: true });
      if (previousFailure !== '') log('container removed after a retry', { taskId: removal.taskId });
      return;
    }
    if (failure !== previousFailure) log('cannot remove a container, retrying', { taskId: removal.taskId, error: failure });
    setTimeout(() => void this.#try(removal, Math.min(2 * nextMs, backoffMs.longest), failure), nextMs).unref();
  }

  /** Returns the errors, or an empty string on success. The container is removed even if CNI DEL fails. */
  async #attempt({ network, cniId, dockerId }: Removal): Promise<string> {
    const failed: string[] = [];
    const recordError = (error: unknown): void => void failed.push(String(error));
    if (network !== null) await this.#cni.del(network, cniId, '').catch(recordError);
    if (dockerId !== null)
      await this.#docker.remove(dockerId).catch((error: unknown) => {
        if (!(error instanceof DockerError && error.status === 404)) recordError(error);
      });
    return failed.join('; ');
  }

  /** Writes the checkpoint atomically. If that fails, the removal is still retried until this process exits. */
  #note(removal: Removal): void {
    const file = this.#file(removal);
    try {
      mkdirSync(this.#folder, { recursive: true });
      replaceFile(file, JSON.stringify(removal));
    } catch (error) {
      log('cannot checkpoint the pending removal', { taskId: removal.taskId, error: String(error) });
    }
  }

  #file({ cniId }: Removal): string {
    return join(this.#folder, `${cniId}.json`);
  }
}
