/** Guards a local cluster's Docker containers. It measures and kills through Docker, so it works even while the daemon is down. */
import { statfsSync } from 'node:fs';
import { join } from 'node:path';
import { createDockerEngine, type DockerEngine } from '../../../adapters/docker/engine.ts';
import {
  decideOnDisks,
  defaultMinFreeMib,
  evictionReason,
  isNews,
  largestWriter,
  type DiskDecision,
  type Management,
} from '../../../domain/containers/disk-guard.ts';
import type { ReportEvent } from '../../../domain/events/catalog.ts';
import { sizes } from '../../../domain/changes/operator-commands.ts';
import { succeeds } from '../../../util/attempt.ts';
import { poll } from '../../../util/wait.ts';
import { readStatus, sendCommand } from '../access/api.ts';
import { readConfig, socketPath } from '../access/cluster-files.ts';
import type { LocalCluster } from '../description.ts';

const checkIntervalMs = 5_000;
/** Longer than a daemon's restart, which must not override a pause. */
const daemonWaitMs = 10_000;
const reclaimCommand = ['timeout', '15', '/usr/lib/regent/bin/regent-packages', 'reclaim'];
const reclaimTimeoutMs = 20_000;
const guardedCommand = ['test', '-e', '/run/regent/kernels/disk-guarded'];

/** Checks the free disk space periodically, until the process exits. */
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

  const measureFreeBytes = (): number => {
    const { bavail, bsize } = statfsSync(join(stateDir, 'docker'));
    return bavail * bsize;
  };

  const decide = async (): Promise<DiskDecision> => {
    if (measureFreeBytes() >= minFreeBytes) return { kind: 'none' };
    const written = await measureUnguarded(docker);
    const freeBytes = measureFreeBytes();
    const usages = written.map(({ id, bytes }) => ({ id: id.slice(0, 12), freeBytes, writtenBytes: bytes }));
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
    const decision = await decide().finally(() => docker.close());
    if (decision.kind === 'evict' && !(await askDaemonToEvict(name, decision.id))) await docker.kill(decision.id, 'SIGKILL');
    if (isNews(decision, previous)) report(decision.event);
    previous = decision;
  };
}

/**
 * Frees each container's caches, and measures what it has written apart from its copy of the user's Python packages. Nothing counts in a
 * container whose kernel supervisor guards the disk.
 */
export async function measureUnguarded(docker: Pick<DockerEngine, 'list' | 'exec' | 'written'>): ReturnType<DockerEngine['written']> {
  const reclaim = async (id: string): Promise<readonly [string, number]> => {
    // A container that does not respond must not stop the guard.
    const run = (command: readonly string[]) => docker.exec(id, command, { timeoutMs: reclaimTimeoutMs }).catch(() => null);
    const reclaimed = await run(reclaimCommand);
    const guarded = await run(guardedCommand);
    return [id, guarded?.exitCode === 0 ? Infinity : Number(/^\d{1,16}$/m.exec(reclaimed?.stdout ?? '')?.[0] ?? 0)];
  };
  const running = (await docker.list()).filter(({ state }) => state === 'running');
  const excusedBytes = new Map(await Promise.all(running.map(({ id }) => reclaim(id))));
  return (await docker.written()).map(({ id, bytes }) => ({ id, bytes: Math.max(0, bytes - (excusedBytes.get(id) ?? 0)) }));
}

/** Resolves to whether a daemon has taken the command. The history then has the reason, which a kill through Docker would not give. */
async function askDaemonToEvict(name: string, id: string): Promise<boolean> {
  const status = await readStatus(socketPath(name));
  const taskId = status?.containers.find(({ containerId }) => containerId?.startsWith(id))?.taskId;
  return taskId !== undefined && succeeds(sendCommand(socketPath(name), { type: 'member.replace', taskId, why: evictionReason }));
}

async function readManagement(name: string): Promise<Management> {
  const status = await readStatus(socketPath(name));
  return status === null ? 'unmanaged' : (status.management ?? 'degraded');
}
