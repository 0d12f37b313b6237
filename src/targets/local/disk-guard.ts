/**
 * Runs the disk guard on a local cluster. It measures and kills through Docker, so that it protects the host even while the daemon is down.
 */
import { statfsSync } from 'node:fs';
import { join } from 'node:path';
import { createDockerEngine } from '../../adapters/docker/engine.ts';
import { decideOnDisks, defaultMinFreeMib, isNews, largestWriter, type DiskDecision, type Management } from '../../domain/disk-guard.ts';
import type { ReportEvent } from '../../domain/events/catalog.ts';
import { sizes } from '../../domain/operator-commands.ts';
import { poll } from '../../util/wait.ts';
import { readStatus } from './access/api.ts';
import { readConfig, socketPath } from './access/cluster-files.ts';
import type { LocalCluster } from './description.ts';

const checkIntervalMs = 5_000;
/** Longer than a daemon's restart, which must not override a pause. */
const daemonWaitMs = 10_000;

/** Runs until the process exits. */
export function startDiskGuard(cluster: LocalCluster, report: ReportEvent): void {
  const check = createDiskCheck(cluster, defaultMinFreeMib * 1024 ** 2, report);
  const repeat = async (): Promise<void> => {
    // If Docker does not respond, the next check retries.
    await check().catch(() => undefined);
    setTimeout(() => void repeat(), checkIntervalMs);
  };
  void repeat();
}

export function createDiskCheck(
  { name, stateDir, dockerHost }: LocalCluster,
  minFreeBytes: number,
  report: ReportEvent,
): () => Promise<void> {
  const docker = createDockerEngine(dockerHost);
  let previous: DiskDecision = { kind: 'none' };

  const decide = async (): Promise<DiskDecision> => {
    const { bavail, bsize } = statfsSync(join(stateDir, 'docker'));
    const freeBytes = bavail * bsize;
    if (freeBytes >= minFreeBytes) return { kind: 'none' };
    const usages = (await docker.written()).map(({ id, bytes }) => ({ id: id.slice(0, 12), freeBytes, writtenBytes: bytes }));
    if (largestWriter(usages, minFreeBytes) === null) return { kind: 'none' };
    const management = await poll(
      () => readManagement(name),
      (found) => found !== 'unmanaged',
      daemonWaitMs,
      500,
    );
    return decideOnDisks(usages, minFreeBytes, { management, size: Number(readConfig(name)?.['nodes'] ?? sizes.least) });
  };

  return async () => {
    const decision = await decide();
    if (decision.kind === 'evict') await docker.kill(decision.id, 'SIGKILL');
    if (isNews(decision, previous)) report(decision.event);
    previous = decision;
  };
}

async function readManagement(name: string): Promise<Management> {
  const status = await readStatus(socketPath(name));
  // A daemon of an earlier release runs next to this code only during an upgrade or its rollback.
  return status === null ? 'unmanaged' : (status.management ?? 'degraded');
}
