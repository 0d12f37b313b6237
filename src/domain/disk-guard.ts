/** Decides which container to remove when a disk runs full. Container engines have no quota on every file system. */
import { createEvent, type RegentEvent } from './events/catalog.ts';

const mib = 1024 ** 2;

/** Less than the share reserves: a container that fills the share gets an error there, and is not removed for it. */
export const defaultMinFreeMib = 1024;
/** A container that wrote less is not the cause. */
const minWrittenBytes = 256 * mib;

export interface DiskUsage {
  readonly id: string;
  /** On the disk that holds the container. */
  readonly freeBytes: number;
  /** Outside the share. */
  readonly writtenBytes: number;
}

/** The container that wrote most to a disk that is nearly full; `null` if there is none. */
export function chooseEviction(usages: readonly DiskUsage[], minFreeBytes: number): DiskUsage | null {
  const candidates = usages.filter(({ freeBytes, writtenBytes }) => freeBytes < minFreeBytes && writtenBytes >= minWrittenBytes);
  return candidates.toSorted((a, b) => b.writtenBytes - a.writtenBytes)[0] ?? null;
}

export function evictionEvent({ id, freeBytes, writtenBytes }: DiskUsage): RegentEvent {
  return createEvent('disk.container_killed', {
    containerId: id,
    writtenMib: Math.floor(writtenBytes / mib),
    freeMib: Math.floor(freeBytes / mib),
  });
}
