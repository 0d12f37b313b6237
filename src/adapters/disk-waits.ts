/**
 * Linux's I/O pressure covers all disks, and counts a program that merely sleeps in io_uring. A cgroup's own figure is missing on
 * version 1, and may include a desktop session. So the pressure counts only while a synchronous write to the cluster's disk is slow.
 */
import { accessSync, constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { attempt } from '../util/attempt.ts';
import { tryRead } from '../util/files.ts';
import { isOwnPath } from '../util/own-paths.ts';

/** An idle rotating disk needs less than half of this. */
const slowWriteMs = 100;
/** Less pressure between two readings starts no write, so a quiet disk stays idle. */
const minPressureMs = 500;
/** O_TMPFILE of open(2): the file has no name, and disappears when it is closed. */
const unnamedFile = 0o20000000 | constants.O_DIRECTORY | constants.O_WRONLY;

/** A server's data folder, or a local cluster's state folder, which holds its key file. Never a folder that the user names. */
export function probeFolder(clusterName: string, keyFile: string): string {
  const isWritable = (folder: string): boolean => attempt(() => (accessSync(folder, constants.W_OK), true)) === true;
  return [`/var/lib/regent-${clusterName}`, dirname(keyFile)].filter(isOwnPath).find(isWritable) ?? '/var/tmp';
}

export async function writeProbe(folder: string): Promise<void> {
  await using file = await open(folder, unnamedFile, 0o600);
  await file.write('probe');
  await file.sync();
}

const readHostPressureMs = (): number => Number(/^full .*total=(\d+)/m.exec(tryRead('/proc/pressure/io') ?? '')?.[1] ?? 0) / 1e3;

/** Returns a reader of the confirmed wait in ms. It throws once when the writes begin to fail. */
export function diskWaitReader(write: () => Promise<void>, readHostMs = readHostPressureMs, now = () => performance.now()): () => number {
  let [hostMs, waitMs, unconfirmedMs, failures] = [readHostMs(), 0, 0, 0];
  let probe: { readonly startMs: number; endMs?: number } | null = null;
  const unreported: unknown[] = [];
  function startProbe(): void {
    const started: typeof probe = (probe = { startMs: now() });
    void write()
      .then(
        () => (failures = 0),
        (error: unknown) => (failures += 1) === 1 && unreported.push(error),
      )
      .then(() => (started.endMs = now()));
  }
  return () => {
    if (unreported.length > 0) throw unreported.pop();
    const pressureMs = readHostMs() - hostMs;
    hostMs += pressureMs;
    // A write judges the interval that it begins, and also the one before if that had none.
    // While writes fail, the disk may be slow too.
    if (probe !== null && (failures > 0 || (probe.endMs ?? now()) - probe.startMs >= slowWriteMs)) waitMs += unconfirmedMs + pressureMs;
    unconfirmedMs = probe === null ? pressureMs : 0;
    if (probe?.endMs !== undefined) probe = null;
    if (probe === null && pressureMs >= minPressureMs) startProbe();
    return waitMs;
  };
}
