/** The parts of `release` that run on two local clusters. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { ApiClient } from '../../src/api/client.ts';
import { socketPath } from '../../src/modes/local/access/cluster-files.ts';
import { JupyterClient } from '../../test/servers/hosts/site/jupyter-client.ts';
import { thisCheckout } from '../../test/servers/hosts/test-host.ts';
import { deferCleanup } from '../cleanup.ts';
import { compare, comparedRow, type Workload } from '../compare.ts';
import { slowdown } from '../everyday/jobs.ts';
import { cells, git, listing, saves, smallWrites, type Server } from '../everyday/workloads.ts';
import { freePort } from '../free-port.ts';
import { createNotebookDir, inNotebookDir } from '../notebook-dir.ts';
import { launch, type OwnCluster } from '../own-cluster.ts';
import { roundsOr } from '../rounds.ts';
import type { Row } from '../run.ts';
import { createStorageFolder } from '../storage-folder.ts';
import { docker } from '../swarm.ts';
import { untilCellRuns } from '../until-cell-runs.ts';

interface Side extends OwnCluster, Server {
  readonly api: ApiClient;
  readonly restartInNotebookDir: () => void;
}
type Sides = readonly [baseline: Side, candidate: Side];
type Part = (sides: Sides) => Promise<readonly Row[]>;

/** A new container loads its standby Jupyter after the cluster is healthy, which must not slow the other side. */
const settleMs = 4_000;
const repairDeadline = { timeoutMs: 120_000 };
/** By default, `up` derives etcd's timing from the load that it observes, so the sides could differ. */
const equalTiming = ['--election-ms', '900'];

const failovers: Workload<Side> = {
  subjects: {
    failover: { what: 'A killed leader, until a cell runs' },
    memory: { what: "A standby Jupyter's private memory", unit: 'MiB', limits: 'release.memory' },
  },
  rounds: roundsOr(6),
  prepare: async (side) => () => timeFailover(side),
};

const freezes: Workload<Side> = {
  subjects: { replacement: { what: 'A frozen leader, until it is replaced' } },
  rounds: roundsOr(6),
  prepare: async (side) => () => timeFrozenLeader(side),
};

const noSlower =
  (workload: Workload<Side>): Part =>
  (sides) =>
    compare(workload, sides, () => 'release.noSlower');

export const localParts: ReadonlyMap<string, Part> = new Map([
  ['save', noSlower(saves)],
  ['cells', noSlower(cells)],
  ['failover', noSlower(failovers)],
  ['frozen', noSlower(freezes)],
  ['idle', compareIdle],
  ['git', noSlower(git)],
  ['listing', noSlower(listing)],
  ['small-writes', noSlower(smallWrites)],
  // This comes last, because the clusters keep the setting.
  ['notebook-dir', compareNotebookDir],
]);

/** Starts a cluster of the baseline's checkout and one of this checkout, and runs the parts on them. */
export async function compareLocal(baseline: string, parts: readonly Part[]): Promise<readonly Row[]> {
  await using cleanup = new AsyncDisposableStack();
  const sides: Sides = [await start(cleanup, 'a', baseline), await start(cleanup, 'b', thisCheckout)];
  await pause(settleMs);
  const rows: Row[] = [];
  for (const part of parts) rows.push(...(await part(sides)));
  return rows;
}

async function start(cleanup: AsyncDisposableStack, suffix: string, checkout: string): Promise<Side> {
  const name = `bench${process.pid.toString(36)}${suffix}`;
  const regent = (...args: readonly string[]): string => launch(join(checkout, 'regent'), [...args, '--name', name, '--quiet']);
  const folder = cleanup.use(createNotebookDir());
  // Releases differ in their default storage.
  const storage = cleanup.use(createStorageFolder());
  cleanup.use(deferCleanup(() => regent('down', '--purge')));
  const up = ['up', '--listen', `127.0.0.1:${await freePort()}`, '--storage', storage.path, '--json', ...equalTiming];
  const cluster = JSON.parse(regent(...up)) as Omit<OwnCluster, 'name'>;
  return {
    ...cluster,
    name,
    api: new ApiClient({ socket: socketPath(name) }),
    client: cleanup.use(await JupyterClient.open(process.pid, cluster.jupyterUrl, { slowdown })),
    restartInNotebookDir() {
      regent('down');
      regent(...up, '--notebook-dir', folder.path);
    },
  };
}

async function compareNotebookDir(sides: Sides): Promise<readonly Row[]> {
  for (const side of sides) side.restartInNotebookDir();
  await pause(settleMs);
  return inNotebookDir(await noSlower(saves)(sides));
}

/** Samples both daemons over the same periods. */
async function compareIdle([baseline, candidate]: Sides): Promise<readonly Row[]> {
  const samples = await Promise.all([sampleIdle(baseline), sampleIdle(candidate)]);
  return [comparedRow({ what: "The idle daemon's CPU time in a minute", limits: 'release.noSlower' }, ...samples)];
}

async function sampleIdle({ api }: Side): Promise<readonly number[]> {
  const { pid } = await api.until(({ whole }) => whole, repairDeadline);
  // The first field is the main thread's CPU time in nanoseconds (the kernel's sched-stats.rst).
  const usedMs = (): number => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8')) / 1e6;
  const samples: number[] = [];
  while (samples.length < roundsOr(6)) {
    const beforeMs = usedMs();
    // A sample spans the feed's compaction, which runs about once a minute.
    await pause(60_000);
    samples.push(usedMs() - beforeMs);
  }
  return samples;
}

async function timeFailover({ name, jupyterUrl, token, dockerHost, api }: Side): Promise<{ failover: number; memory: number }> {
  const { containers } = await api.until(({ whole }) => whole, repairDeadline);
  const leader = containers.find((container) => container.name === `${name}-0`)?.containerId ?? '';
  const follower = containers.find((container) => container.name === `${name}-1`)?.containerId ?? '';
  const status = docker(dockerHost, 'exec', follower, 'sh', '-c', 'cat /proc/$(pgrep -f "regent_standb[y]")/status');
  const memory = Number(/^RssAnon:\s+(\d+) kB/m.exec(status)?.[1]) / 1024;
  // Docker syncs the disk when a container exits. Without this, each side would pay for whatever the other had written.
  execFileSync('sync');
  const failover = await untilCellRuns(new URL(jupyterUrl).origin, token, () => void docker(dockerHost, 'kill', leader));
  await api.until((now) => now.whole && now.containers.every(({ containerId }) => containerId !== leader), repairDeadline);
  await pause(settleMs);
  return { failover, memory };
}

async function timeFrozenLeader({ name, dockerHost, api }: Side): Promise<{ replacement: number }> {
  const { containers } = await api.until(({ whole }) => whole, repairDeadline);
  const leader = containers.find((container) => container.name === `${name}-0`)?.containerId ?? '';
  docker(dockerHost, 'pause', leader);
  const frozenMs = performance.now();
  await api.until((now) => now.whole && now.containers.every(({ containerId }) => containerId !== leader), repairDeadline);
  const replacement = performance.now() - frozenMs;
  await pause(settleMs);
  return { replacement };
}
