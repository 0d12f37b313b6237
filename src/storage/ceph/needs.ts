/** What CephFS needs from a host, and the size of its store. */
import { UsageError } from '../../domain/errors.ts';
import { leastStoreMib } from '../../domain/settings/topics/infrastructure.ts';
import { fullRatio } from './config.ts';

/** A monitor whose clock is further ahead finds its lease expired, and stops answering. */
export const maxClockSkewMs = 500;
const largestDefaultMib = 100 * 1_024;

/** FUSE allows a shared `mmap` without its page cache only from Linux 6.6 on. @param release as `uname -r` prints it */
export function kernelProblem(release: string): { readonly message: string; readonly fix: string } | null {
  const [major = 0, minor = 0] = release.split('.').map((part) => Number.parseInt(part));
  if (major > 6 || (major === 6 && minor >= 6)) return null;
  return {
    message: `CephFS needs Linux 6.6 or later, but the kernel is ${release}`,
    fix: 'On Debian 12, run `apt-get install linux-image-6.12-amd64`, and reboot.',
  };
}

export interface StoreDisk {
  readonly freeMib: number;
  /** Whether the disk is mounted for the replica alone. */
  readonly isDedicated?: boolean;
}

/**
 * The size of each store. It is allocated at once, and can only grow, so the default is a fifth of the free space of a shared disk.
 * @param filesMib the size of the files that will be moved into it
 * @throws {UsageError} if the setting is below the current size
 */
export function storeMibFor(wantedMib: number | undefined, currentMib: number | undefined, disk: StoreDisk, filesMib = 0): number {
  if (wantedMib !== undefined && wantedMib < (currentMib ?? 0))
    throw new UsageError(`storage-size: the store has ${currentMib} MiB, and cannot shrink`, {
      next: 'Keep that size. For a smaller one, restore a backup into a new cluster.',
    });
  const wholeGib = (mib: number): number => Math.ceil(mib / 1_024) * 1_024;
  // The monitor's database is on the same disk.
  const shareMib = disk.isDedicated === true ? 0.9 * disk.freeMib - 2_048 : Math.min(disk.freeMib / 5, largestDefaultMib);
  return wantedMib ?? currentMib ?? wholeGib(Math.max(leastStoreMib, shareMib, leastStoreMibFor(filesMib)));
}

/** Leaves a quarter of the usable space free, and room for the store's own database. */
export const leastStoreMibFor = (filesMib: number): number => Math.ceil((filesMib / 0.75 + 256) / fullRatio);

/** @throws {UsageError} if the files of a backup do not fit */
export function requireRoomFor(filesMib: number, storeMib: number): void {
  if (filesMib < storeMib * fullRatio) return;
  throw new UsageError(`storage-size: a store of ${storeMib} MiB cannot hold the backup's ${Math.ceil(filesMib)} MiB`, {
    next: `Set it to at least ${Math.ceil(leastStoreMibFor(filesMib) / 1_024)}G.`,
  });
}
