/**
 * What containers write beside the share lies on the machine's disk, too, and an engine has no quota for it on every file system. So the
 * disk is looked at, and where it gets full the container that wrote most is ended: it is replaced, with an empty one.
 */
import { statfsSync } from 'node:fs';
import { createDockerEngine } from '../adapters/docker/engine.ts';
import { createEvent, type RegentEvent, type ReportEvent } from '../domain/events/catalog.ts';
import type { RigDescription } from './description.ts';

const lookEveryMs = 5_000;
/** Less than what the share leaves free: a container that fills the share gets an error there, and is not ended for it. */
const leastFreeBytes = 1024 ** 3;
/** A container that wrote less has not filled the disk. */
const guiltyBytes = 256 * 1024 ** 2;

/** Runs until the process exits. */
export function keepDisk(rig: RigDescription, report: ReportEvent): void {
  const look = async (): Promise<void> => {
    // Where the engine does not answer, the next look tries again.
    const event = await endGreediest(rig, leastFreeBytes).catch(() => null);
    if (event !== null) report(event);
    setTimeout(() => void look(), lookEveryMs);
  };
  void look();
}

/** @returns what was done; `null` where so much is free, or no container is to blame */
export async function endGreediest({ stateDir, dockerHost }: RigDescription, leastFree: number): Promise<RegentEvent | null> {
  const { bavail, bsize } = statfsSync(stateDir);
  const free = bavail * bsize;
  if (free >= leastFree) return null;
  const docker = createDockerEngine(dockerHost);
  const [greediest] = (await docker.written()).toSorted((a, b) => b.bytes - a.bytes);
  if (greediest === undefined || greediest.bytes < guiltyBytes) return null;
  await docker.kill(greediest.id, 'SIGKILL');
  const mib = (bytes: number): number => Math.floor(bytes / 1024 ** 2);
  return createEvent('disk.container_killed', {
    containerId: greediest.id.slice(0, 12),
    writtenMib: mib(greediest.bytes),
    freeMib: mib(free),
  });
}
