/** Saves, cells, failovers and a standby's memory, against the last release. Both have a local cluster on this machine, and they take turns. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { prepareRelease } from '../test/servers/hosts/releases.ts';
import { JupyterClient } from '../test/servers/hosts/site/jupyter-client.ts';
import { thisCheckout } from '../test/servers/hosts/test-host.ts';
import { deferCleanup } from './cleanup.ts';
import { cellsPerSample, printedLines, timeCells } from './everyday/cells.ts';
import { notebook, timeRequest } from './everyday/jobs.ts';
import { freePort } from './free-port.ts';
import { median } from './median.ts';
import { launch, spread, type OwnCluster } from './own-cluster.ts';
import { selectParts } from './parts.ts';
import type { Row } from './run.ts';
import { docker } from './swarm.ts';
import { untilCellRuns } from './until-cell-runs.ts';

const rounds = Number(process.env['REGENT_BENCH_ROUNDS'] ?? 8);
const parts = selectParts(new Map(['idle', 'work', 'failover'].map((name) => [name, name])));
const savesPerRound = 15;
/** A cluster does some of its work after a save or a failover, which must not slow the other one. */
const settleMs = 4_000;
const subjects = {
  save: 'A save',
  cell: `${cellsPerSample} cells`,
  print: `A cell that prints ${printedLines.toLocaleString('en')} lines`,
  failover: 'A killed leader, until a cell runs',
  memory: "A standby Jupyter's private memory",
  idle: "The idle daemon's CPU time in a second",
};
type Subject = keyof typeof subjects;

interface Contestant extends OwnCluster {
  readonly regent: (command: string, ...args: readonly string[]) => string;
  readonly samples: Record<Subject, number[]>;
}

export default async function measure(): Promise<readonly Row[]> {
  using cleanup = new DisposableStack();
  const previous = await start(cleanup, 'a', await prepareRelease('48c385b3'));
  const current = await start(cleanup, 'b', thisCheckout);
  for (let round = 0; parts.includes('idle') && round < Math.min(3, rounds); round += 1)
    await Promise.all([previous, current].map(timeIdle));
  for (const time of [...(parts.includes('work') ? [timeWork] : []), ...(parts.includes('failover') ? [timeFailover] : [])]) {
    for (let round = 0; round < rounds; round += 1) {
      process.stderr.write(`  ${time === timeWork ? 'saves and cells' : 'failovers'}: round ${round + 1} of ${rounds}\n`);
      for (const contestant of round % 2 === 0 ? [previous, current] : [current, previous]) {
        await pause(settleMs);
        await time(contestant);
      }
    }
  }
  return (Object.keys(subjects) as Subject[]).flatMap((subject): Row[] => {
    const [before, now] = [previous.samples[subject], current.samples[subject]];
    if (now.length === 0) return [];
    const slowdown = median(now) / median(before);
    const format = (samples: number[]): string =>
      subject === 'memory' || subject === 'idle'
        ? `${median(samples).toFixed(1)} ${subject === 'idle' ? 'ms' : 'MiB'}`
        : spread(samples).text;
    return [
      { what: `${subjects[subject]}: 0.4.0`, measured: format(before) },
      { what: 'The same now', measured: format(now), ratio: 1 / slowdown, figure: [`release.${subject}`, slowdown] },
    ];
  });
}

async function start(cleanup: DisposableStack, suffix: string, checkout: string): Promise<Contestant> {
  const name = `bench${process.pid.toString(36)}${suffix}`;
  const regent: Contestant['regent'] = (command, ...args) => launch(join(checkout, 'regent'), [command, '--name', name, ...args]);
  cleanup.use(deferCleanup(() => regent('down', '--purge', '--quiet')));
  const up = JSON.parse(regent('up', '--listen', `127.0.0.1:${await freePort()}`, '--json', '--quiet')) as Omit<OwnCluster, 'name'>;
  return { name, ...up, regent, samples: { save: [], cell: [], print: [], failover: [], memory: [], idle: [] } };
}

/** A sample spans the feed's compaction, which runs about once a minute. */
async function timeIdle({ regent, samples }: Contestant): Promise<void> {
  const { pid } = JSON.parse(regent('status', '--json')) as { pid: number };
  const sampleSeconds = 60;
  // The first field is the main thread's CPU time in nanoseconds (the kernel's sched-stats.rst).
  const usedMs = (): number => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8')) / 1e6;
  await pause(settleMs);
  const beforeMs = usedMs();
  await pause(sampleSeconds * 1_000);
  samples.idle.push((usedMs() - beforeMs) / sampleSeconds);
}

async function timeWork({ jupyterUrl, samples }: Contestant): Promise<void> {
  await using client = await JupyterClient.open(process.pid, jupyterUrl);
  for (let k = 0; k < savesPerRound; k += 1) {
    // A page's plugin adds this field.
    const model = { ...notebook(`version ${samples.save.length}`), regent_outputs: {} };
    samples.save.push((await timeRequest(client, 'PUT', 'release.ipynb', model)).ms);
  }
  await pause(settleMs);
  const { cell, print } = await timeCells(client, 'release.ipynb', 1);
  samples.cell.push(...cell);
  samples.print.push(...print);
}

async function timeFailover({ name, jupyterUrl, token, dockerHost, regent, samples }: Contestant): Promise<void> {
  const { containers } = JSON.parse(regent('status', '--json')) as { containers: readonly { name: string; containerId: string }[] };
  const leader = containers.find((container) => container.name === `${name}-0`)?.containerId ?? '';
  const follower = containers.find((container) => container.name === `${name}-1`)?.containerId ?? '';
  const status = docker(dockerHost, 'exec', follower, 'sh', '-c', 'cat /proc/$(pgrep -f "regent_standb[y]")/status');
  samples.memory.push(Number(/^RssAnon:\s+(\d+) kB/m.exec(status)?.[1]) / 1024);
  // Docker syncs the disk when a container exits. Without this, each side would pay for whatever the other had written.
  execFileSync('sync');
  samples.failover.push(await untilCellRuns(new URL(jupyterUrl).origin, token, () => void docker(dockerHost, 'kill', leader)));
  // This waits until the cluster is healthy again.
  regent('up', '--json', '--quiet');
  await pause(settleMs);
}
