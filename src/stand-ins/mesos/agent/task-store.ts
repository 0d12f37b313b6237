/** Checkpoints the agent's tasks, one file each, so that they survive a restart. */
import { createHash } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Message } from '../../../protocols/mesos/codec.ts';
import { replaceFile } from '../../../util/files.ts';
import { readCheckpoints } from './checkpoints.ts';

export interface StoredTask {
  readonly info: Message;
  /** FrameworkInfo, with its id. */
  readonly framework: Message;
  readonly frameworkId: string;
  readonly taskId: string;
  /** Mesos's id for the container. */
  readonly containerId: string;
  /** The first 11 characters must be unique, because Calico derives the host's interface name from them. */
  readonly cniId: string;
  dockerId: string | null;
  /** The executor's process id; `null` for a Docker task. */
  pid: number | null;
  address: string | null;
  state: string;
  killed: boolean;
  /** Unacknowledged updates, oldest first. Only the first is sent. */
  pending: Message[];
  /** Updates that were sent. */
  statuses: Message[];
}

/** Tasks of two frameworks may have the same id. */
export const taskKey = ({ frameworkId, taskId }: Pick<StoredTask, 'frameworkId' | 'taskId'>): string => `${frameworkId}\0${taskId}`;

export class TaskStore {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(folder, { recursive: true });
  }

  load(): readonly StoredTask[] {
    return readCheckpoints(this.#folder) as readonly StoredTask[];
  }

  /** Replaces the task's checkpoint atomically. */
  save(task: StoredTask): void {
    const file = this.#file(task);
    // Another program may have deleted the folder.
    mkdirSync(this.#folder, { recursive: true });
    replaceFile(file, JSON.stringify(task));
  }

  remove(task: StoredTask): void {
    rmSync(this.#file(task), { force: true });
  }

  /** Hashes the key, which may be too long for a file name or contain characters that a file name cannot. */
  #file(task: StoredTask): string {
    return join(this.#folder, `${createHash('sha256').update(taskKey(task)).digest('hex')}.json`);
  }
}
