/**
 * Containers' writes outside the share go to the host's disk, and Docker cannot enforce a quota on every file system. When the disk is
 * nearly full, this module kills the container that wrote most. Its replacement starts with an empty disk.
 */
import { statfsSync } from 'node:fs';
import { join } from 'node:path';
import { createDockerEngine } from '../../adapters/docker/engine.ts';
import { chooseEviction, defaultMinFreeMib, evictionEvent } from '../../domain/disk-guard.ts';
import type { RegentEvent, ReportEvent } from '../../domain/events/catalog.ts';
import type { LocalCluster } from './description.ts';

const checkIntervalMs = 5_000;

/** Runs until the process exits. */
export function startDiskGuard(cluster: LocalCluster, report: ReportEvent): void {
  const check = async (): Promise<void> => {
    // If Docker does not respond, the next check retries.
    const event = await evictLargestWriter(cluster, defaultMinFreeMib * 1024 ** 2).catch(() => null);
    if (event !== null) report(event);
    setTimeout(() => void check(), checkIntervalMs);
  };
  void check();
}

/** @returns the eviction event; `null` if at least `minFreeBytes` are free, or no container is responsible */
export async function evictLargestWriter({ stateDir, dockerHost }: LocalCluster, minFreeBytes: number): Promise<RegentEvent | null> {
  const { bavail, bsize } = statfsSync(join(stateDir, 'docker'));
  const free = bavail * bsize;
  if (free >= minFreeBytes) return null;
  const docker = createDockerEngine(dockerHost);
  const usages = (await docker.written()).map(({ id, bytes }) => ({ id, freeBytes: free, writtenBytes: bytes }));
  const evicted = chooseEviction(usages, minFreeBytes);
  if (evicted === null) return null;
  await docker.kill(evicted.id, 'SIGKILL');
  return evictionEvent({ ...evicted, id: evicted.id.slice(0, 12) });
}
