/**
 * What containers write beside the share lies on the machine's disk, too, and an engine has no quota for it on every file system. So the
 * disk is looked at, and where it gets full the container that wrote most is ended: it is replaced, with an empty one.
 */
import { statfsSync } from 'node:fs';
import { createDockerEngine } from '../adapters/docker/engine.ts';
import type { RigDescription } from './description.ts';

const lookEveryMs = 5_000;
/** Less than what the share leaves free: a container that fills the share gets an error there, and is not ended for it. */
const leastFreeBytes = 1024 ** 3;
/** A container that wrote less has not filled the disk. */
const guiltyBytes = 256 * 1024 ** 2;

/** Until this program ends. @param told a sentence for each container that was ended */
export function keepDisk(rig: RigDescription, told: (sentence: string) => void): void {
  const look = async (): Promise<void> => {
    // Where the engine does not answer, the next look tries again.
    const sentence = await endGreediest(rig, leastFreeBytes).catch(() => null);
    if (sentence !== null) told(sentence);
    setTimeout(() => void look(), lookEveryMs);
  };
  void look();
}

/** @returns what was done; `null` where so much is free, or no container is to blame */
export async function endGreediest({ stateDir, dockerHost }: RigDescription, leastFree: number): Promise<string | null> {
  const { bavail, bsize } = statfsSync(stateDir);
  const free = bavail * bsize;
  if (free >= leastFree) return null;
  const docker = createDockerEngine(dockerHost);
  const [greediest] = (await docker.written()).toSorted((a, b) => b.bytes - a.bytes);
  if (greediest === undefined || greediest.bytes < guiltyBytes) return null;
  await docker.kill(greediest.id, 'SIGKILL');
  const mib = (bytes: number): number => Math.floor(bytes / 1024 ** 2);
  return (
    `only ${mib(free)} MiB of the disk were free, and the container ${greediest.id.slice(0, 12)} had written ` +
    `${mib(greediest.bytes)} MiB beside the share: it was ended`
  );
}
