/** What the workstation can do with one server. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Readable } from 'node:stream';
import type { Facts } from './facts.ts';
import type { Deployer } from './host/deployer.ts';

/** A tar archive. `finished` rejects if the stream was incomplete. */
export interface Archive {
  readonly stream: Readable;
  readonly finished: Promise<void>;
}

/** An immutable folder below the installation, named after its content. */
export interface Artifact {
  readonly path: string;
  readonly sizeMib: number;
  /** `null` if this workstation does not have it. */
  readonly pack: (() => Archive) | null;
  /** For a versioned copy: the paths of the artifacts that it includes, and its version.json. */
  readonly assembly?: { readonly modules: string; readonly etcd: string; readonly manifest: string };
}

type Results = { readonly [K in keyof Deployer]: Awaited<ReturnType<Deployer[K]>> };

export type Call = <K extends keyof Deployer>(operation: K, ...input: Parameters<Deployer[K]>) => Promise<Results[K]>;

/** Every method rejects with an error that names the server. */
export interface Server {
  /** `[USER@]HOST[:PORT]` */
  readonly label: string;
  survey(): Promise<Facts>;
  /** Returns the commands and absolute paths among `names` that do not exist on the server. */
  findMissing(names: readonly string[]): Promise<readonly string[]>;
  hasNeighbour(address: string): Promise<boolean>;
  /** `null` if the GlusterFS brick is missing or emptied. */
  measureBrick(folder: string): Promise<{ readonly mib: number; readonly files: number } | null>;
  /** Starts a program as root. `close` disconnects from it. */
  spawn(command: readonly string[]): ChildProcessWithoutNullStreams;
  /** Holds the cluster's lock until `close`. Returns the serial of the record, or 0 without one. */
  lock(): Promise<number>;
  /** @param items package names, and folders with .deb files */
  installPackages(items: readonly string[]): Promise<void>;
  upload(artifact: Artifact, archive: Archive): Promise<void>;
  download(artifact: Artifact): Archive;
  /** Calls the deployer, which runs from this command's version of Regent. */
  readonly call: Call;
  /** Receives the progress of the deployer's build or evacuation. */
  onProgress?: (line: string) => void;
  /** Deletes the installation and the configuration. `withLogs` includes the logs of etcd's members, which a final snapshot replaces. */
  uninstall(options: { readonly withData: boolean; readonly withLogs?: boolean }): Promise<void>;
  close(): void;
}

export interface Surveyed {
  readonly server: Server;
  readonly facts: Facts;
}

/** Like `Promise.all`, but waits for every item before it rejects, so that no work outlives a failure. */
export async function inParallel<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const results = items.map(work);
  await Promise.allSettled(results);
  return Promise.all(results);
}

/** Like `inParallel`, but finishes each item before it begins the next, and stops at the first failure. */
export async function inSequence<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (const item of items) results.push(await work(item));
  return results;
}
