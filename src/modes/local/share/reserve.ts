/** Keeps the reserve of a folder share that is on the disk of the cluster's state. See src/domain/containers/disk-reserve.ts. */
import { existsSync, realpathSync, rmSync, statfsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { decideOnReserve, neededToUnblock, reserveFor, type Space } from '../../../domain/containers/disk-reserve.ts';
import { errorMessageOf } from '../../../domain/errors.ts';
import { createEvent, type ReportEvent } from '../../../domain/events/catalog.ts';
import { attempt } from '../../../util/attempt.ts';
import { command } from '../../../util/process.ts';
import type { LocalCluster } from '../description.ts';
import { mounts } from '../host/mounts.ts';
import { areWritesBlocked, blockWriters, hasOtherDisk, setWriteBlock } from './write-block.ts';

/** One `fallocate` can fill any disk, and the cluster's own writes may then fail for this long. */
const checkIntervalMs = 100;
const retryMs = 1_000;
const mib = 1024 ** 2;

const folderOf = (stateDir: string): string => join(stateDir, 'reserve');
/** It is created last and deleted first, so the reserve is complete while it exists. */
const spaceFileOf = (stateDir: string): string => join(folderOf(stateDir), 'space');

/** Runs until the process exits. Does nothing if the share has a disk of its own. */
export async function keepReserve(cluster: LocalCluster, share: string, report: ReportEvent): Promise<void> {
  const device = deviceOf(share);
  if (device !== deviceOf(cluster.stateDir)) return;
  let lastFailure: string | null = null;
  /** `null` after a start or a failure, when a change may be half done. */
  let isBlocked: boolean | null = null;
  let wasTotal = true;
  let before = measure(cluster).free;
  for (;;) {
    try {
      const { free, reserve } = measure(cluster);
      const isHeld = existsSync(spaceFileOf(cluster.stateDir));
      const decision = decideOnReserve(free, reserve, { isHeld, isBlocked: isBlocked ?? isHeld });
      const isFull: boolean = decision === 'release' || (decision === 'none' && isBlocked === true);
      // A data folder can be added or removed while the disk is full.
      const isTotal: boolean = !isFull || !hasOtherDisk(cluster, device);
      if (isFull && !isTotal) await blockWriters(cluster, share, before.bytes - free.bytes >= mib || before.inodes - free.inodes >= 10);
      if (decision !== 'none' || isTotal !== wasTotal) {
        const wasBlocked = areWritesBlocked(cluster);
        await (isFull ? release(cluster, reserve, isTotal) : hold(cluster, reserve));
        isBlocked = isFull;
        if (isBlocked !== wasBlocked) report(createEvent(isBlocked ? 'disk.writes_blocked' : 'disk.writes_allowed', { path: share }));
      }
      [lastFailure, wasTotal, before] = [null, isTotal, free];
    } catch (error) {
      const reason = `cannot keep the disk's reserve: ${errorMessageOf(error)}`;
      if (reason !== lastFailure) report(createEvent('host.repair_failed', { reason }));
      [lastFailure, isBlocked] = [reason, null];
    }
    await delay(lastFailure === null ? checkIntervalMs : retryMs);
  }
}

async function hold(cluster: LocalCluster, { bytes, inodes }: Space): Promise<void> {
  const script =
    'mkdir -p "$0"; cd "$0"; [ ! -e space ] || exit 0; seq "$1" | xargs touch; fallocate --posix --length "$2" new; mv new space';
  try {
    await command('sh', ['-ec', script, folderOf(cluster.stateDir), String(inodes), String(bytes)], { timeoutMs: 120_000 });
  } catch (error) {
    deleteReserve(cluster.stateDir);
    throw error;
  }
  await setWriteBlock(cluster, null);
}

async function release(cluster: LocalCluster, reserve: Space, isTotal: boolean): Promise<void> {
  try {
    await setWriteBlock(cluster, { reservedBytes: neededToUnblock(reserve).bytes, isTotal });
  } finally {
    await rm(spaceFileOf(cluster.stateDir), { force: true });
    await rm(folderOf(cluster.stateDir), { recursive: true, force: true });
  }
}

/** For a cluster without running containers, whose next start may need the space. */
export function deleteReserve(stateDir: string): void {
  for (const path of [spaceFileOf(stateDir), folderOf(stateDir)]) rmSync(path, { recursive: true, force: true });
}

export function reserveWarnings(cluster: LocalCluster, share: string): readonly string[] {
  if (!areWritesBlocked(cluster)) return [];
  const { free, reserve } = measure(cluster);
  const needed = neededToUnblock(reserve);
  const excess =
    free.inodes < needed.inodes
      ? `${needed.inodes - free.inodes} files`
      : `${Math.max(1, Math.ceil((needed.bytes - free.bytes) / mib))} MiB`;
  return [`storage: the disk of "${share}" is full, so notebooks cannot write files. Delete at least ${excess}`];
}

function measure({ stateDir }: LocalCluster): { readonly free: Space; readonly reserve: Space } {
  const { blocks, bavail, bsize, files, ffree } = statfsSync(stateDir);
  return { free: { bytes: bavail * bsize, inodes: files === 0 ? Infinity : ffree }, reserve: reserveFor(blocks * bsize) };
}

/** Unlike `st_dev`, a mount's device is the same for all subvolumes of one Btrfs. */
function deviceOf(folder: string): string | undefined {
  const real = `${attempt(() => realpathSync(folder)) ?? folder}/`;
  const above = mounts().filter(({ path }) => real.startsWith(join(path, '/')));
  return above.toSorted((a, b) => a.path.length - b.path.length).at(-1)?.device;
}
