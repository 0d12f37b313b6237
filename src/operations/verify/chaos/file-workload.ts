/**
 * Changes and reads files from every container and through Jupyter while faults strike, then checks the history against the model.
 *
 * After a violation, the files stay in /shared/notebooks/chaos-files-*.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { errorMessageOf } from '../../../domain/errors.ts';
import { succeeds } from '../../../util/attempt.ts';
import { notebookFolder, type ContainerClient, type FileClient, type JupyterFileClient } from './file-clients.ts';
import {
  applyChange,
  checkCounter,
  checkDirectory,
  contentOf,
  type Change,
  type ChangeCall,
  type Files,
  type IncrementCall,
  type ReadCall,
  type Violation,
} from './file-model.ts';
import type { WorkloadResult, Workload } from './workloads.ts';

const fileNames = ['a.txt', 'b.txt'] as const;
const counterFile = 'counter';
/** Constant, because a size change invalidates caches by itself, and larger than a page, so that a file can be torn. */
const fileBytes = 6_000;
const changesPerDirectory = 40;
const pauseMs = { change: 50, read: 200, increment: 400 } as const;
const maxReported = 20;

interface Directory {
  readonly path: string;
  readonly changes: ChangeCall[];
  readonly reads: ReadCall[];
  files: Files;
}

export interface FileContext {
  /** A function, because faults replace containers. */
  readonly containers: () => readonly ContainerClient[];
  readonly jupyter: JupyterFileClient;
  readonly random: () => number;
}

export class FileWorkload implements Workload {
  readonly operation = 'file change';
  readonly #root = `chaos-files-${randomUUID()}`;
  readonly #context: FileContext;
  readonly #directories: Directory[] = [];
  readonly #increments: IncrementCall[] = [];
  readonly #loops: Promise<unknown>;
  #isStopped = false;
  #version = 0;

  constructor(context: FileContext) {
    this.#context = context;
    const increment = (): Promise<void> => this.#increment(this.#pick(this.#context.containers()));
    this.#loops = Promise.all([
      this.#repeat(pauseMs.change, () => this.#change()),
      this.#repeat(pauseMs.read, async () => {
        const directory = this.#writableDirectory();
        if (directory !== undefined) await this.#read(this.#pick(this.#clients()), directory, this.#pick(fileNames));
      }),
      this.#repeat(pauseMs.increment, increment),
      this.#repeat(pauseMs.increment, increment),
    ]);
  }

  successes(): number {
    return this.#directories.flatMap(({ changes }) => changes).filter(({ isAcknowledged }) => isAcknowledged).length;
  }

  async stop(): Promise<WorkloadResult> {
    this.#isStopped = true;
    await this.#loops;
    const failures = await this.#finalPass();
    const changes = this.#directories.flatMap((directory) => directory.changes);
    const acknowledged = this.successes();
    const reads = this.#directories.flatMap((directory) => directory.reads).length;
    const increments = this.#increments.filter(({ value }) => value !== null).length;
    const violations = [
      ...this.#directories.flatMap((directory) => describe(directory.path, checkDirectory(directory.changes, directory.reads))),
      ...describe(`${this.#root}/${counterFile}`, checkCounter(this.#increments)),
    ];
    const all = [...failures, ...new Set(violations)];
    await this.#context.jupyter.purgeHistory(this.#root);
    // After a violation or a failure the files stay for diagnosis.
    if (all.length === 0)
      await this.#context
        .containers()[0]
        ?.purge(this.#root)
        .catch(() => undefined);
    return {
      did:
        `${acknowledged} file changes (${changes.length - acknowledged} more interrupted), ` +
        `${reads} checked reads, ${increments} locked updates`,
      violations: all.length > maxReported ? [...all.slice(0, maxReported), `${all.length - maxReported} more file violations`] : all,
    };
  }

  /** On the repaired cluster, every client must be able to read every file and save one, and every container to take the lock. */
  async #finalPass(): Promise<readonly string[]> {
    const failures: string[] = [];
    const readAll = async (client: FileClient): Promise<void> => {
      for (const directory of this.#directories) for (const file of fileNames) await this.#read(client, directory, file, true);
    };
    const fail = (client: FileClient, action: string) => (error: unknown) =>
      failures.push(`${client.name} cannot ${action} in ${this.#root} after the repair: ${errorMessageOf(error)}`);
    const save = async (client: FileClient, file: string): Promise<void> => {
      await client.change(this.#root, { kind: 'replace', file, data: file });
      if ((await client.read(this.#root, file)) !== file) throw new Error('it reads back other content');
    };
    await Promise.all([
      ...this.#clients().map((client) => readAll(client).catch(fail(client, 'read files'))),
      ...this.#context.containers().map((client) =>
        client
          .makeDirectory(this.#root)
          .then(() => this.#increment(client))
          .catch(fail(client, 'update the locked counter')),
      ),
    ]);
    await Promise.all(this.#clients().map((client, k) => save(client, `final-${k}.txt`).catch(fail(client, 'save a file'))));
    return failures;
  }

  async #repeat(everyMs: number, step: () => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      // Operations fail during faults. Those that may have had an effect are in the history.
      await Promise.try(step).catch(() => undefined);
      await delay(everyMs);
    }
  }

  /** An unacknowledged change can take effect at any later time, so its directory gets no further changes. */
  #writableDirectory(): Directory | undefined {
    const last = this.#directories.at(-1);
    return last !== undefined && last.changes.length < changesPerDirectory && last.changes.at(-1)?.isAcknowledged !== false
      ? last
      : undefined;
  }

  async #addDirectory(): Promise<Directory> {
    const directory: Directory = { path: `${this.#root}/${(this.#version += 1)}`, changes: [], reads: [], files: new Map() };
    await this.#pick(this.#context.containers()).makeDirectory(directory.path);
    this.#directories.push(directory);
    return directory;
  }

  async #change(): Promise<void> {
    const directory = this.#writableDirectory() ?? (await this.#addDirectory());
    const client = this.#pick(this.#clients());
    const change = this.#pick(this.#possibleChanges(directory.files).filter((candidate) => client.supports(candidate, directory.files)));
    // The read checks earlier changes, fills this client's cache, and skips a client that is already down.
    await this.#read(client, directory, change.file);
    const startMs = performance.now();
    const isAcknowledged = await succeeds(client.change(directory.path, change));
    directory.changes.push({ client: client.name, change, startMs, endMs: performance.now(), isAcknowledged });
    directory.files = applyChange(directory.files, change);
  }

  #possibleChanges(files: Files): readonly Change[] {
    const [file, to] = this.#pick([fileNames, [fileNames[1], fileNames[0]] as const]);
    const data = ''.padEnd(fileBytes, `v${(this.#version += 1)} `);
    const content = contentOf(files, file);
    const overwrite: Change = { kind: 'overwrite', file, data };
    const replace: Change = { kind: 'replace', file, data };
    if (content === null) return [overwrite, replace];
    return [
      // Weighted towards the changes that leave the size as it is.
      overwrite,
      overwrite,
      overwrite,
      replace,
      replace,
      { kind: 'append', file, data: data.slice(0, 500) },
      { kind: 'truncate', file, size: Math.floor(this.#context.random() * content.length) },
      { kind: 'rename', file, to },
      { kind: 'delete', file },
    ];
  }

  async #read(client: FileClient, directory: Directory, file: string, isRepaired = false): Promise<void> {
    const startMs = performance.now();
    const content = await client.read(directory.path, file);
    if (content === null && client.reportsOutageAsMissing && !isRepaired) return;
    directory.reads.push({ client: client.name, file, content, startMs, endMs: performance.now() });
  }

  async #increment(client: ContainerClient): Promise<void> {
    const startMs = performance.now();
    let value: number | null = null;
    try {
      value = await client.increment(this.#root, counterFile);
    } finally {
      this.#increments.push({ client: client.name, value, startMs, endMs: performance.now() });
    }
  }

  #clients(): readonly FileClient[] {
    return [...this.#context.containers(), this.#context.jupyter];
  }

  #pick<T>(items: readonly T[]): T {
    const item = items[Math.floor(this.#context.random() * items.length)];
    if (item === undefined) throw new Error('no container is running');
    return item;
  }
}

function describe(path: string, violations: readonly Violation[]): readonly string[] {
  return violations.map(({ kind, detail }) => `${kind} data in ${notebookFolder}/${path}: ${detail}`);
}
