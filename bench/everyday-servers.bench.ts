/** Everyday jobs on three test hosts: their times, and their requests to the bricks. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { staleLimitMs } from '../src/storage/gluster.ts';
import { withDeployment, type Deployed } from './deployed.ts';
import { loadJobs, notebook, sizes, slowdown, timeListing, timeRequest } from './everyday/jobs.ts';
import { meterOf } from './everyday/server-meter.ts';
import { median } from './median.ts';
import { spread } from './own-cluster.ts';
import { roundsOr } from './rounds.ts';
import type { Row } from './run.ts';

const rounds = roundsOr(3);
const listedFiles = 1_000;
const writtenMb = 20;
const savesPerRound = 5;
const jobs = {
  status: `\`git status\`, ${sizes.tracked} files`,
  commitOne: 'Commit one of them',
  commit: '`git add` and `commit` of all',
  unpack: 'Unpack them',
  save: 'Save a notebook',
  open: 'Open it',
  list: `List ${listedFiles} files in Jupyter`,
  pieces: `Write ${writtenMb} MB in pieces of 8 kB`,
};
type Job = keyof typeof jobs;

interface Sample {
  readonly job: Job;
  readonly ms: number;
  readonly requests: number;
  /** wireguard-go's share of the machine's CPU time. */
  readonly wireguardPercent: number;
}

export default async function measure(): Promise<readonly Row[]> {
  const all = await withDeployment(timeWork);
  return Object.entries(jobs).map(([job, what]): Row => {
    const samples = all.filter((sample) => sample.job === job);
    const { text } = spread(samples.map(({ ms }) => ms));
    const requests = median(samples.map((sample) => sample.requests)).toFixed(0);
    const wireguard = `${median(samples.map((sample) => sample.wireguardPercent)).toFixed(0)} %`;
    return { what, measured: `${text}; ${requests} requests; wireguard-go ${wireguard}`, cells: [what, text, requests, wireguard] };
  });
}

async function timeWork({ cluster }: Deployed): Promise<Sample[]> {
  await using cleanup = new AsyncDisposableStack();
  const client = cleanup.use(await cluster.client({ slowdown }));
  const call = await loadJobs(client, cleanup);
  const readCounters = await meterOf(cluster);
  const samples: Sample[] = [];
  async function time(job: Job, work: () => Promise<number | undefined>): Promise<void> {
    // No job profits from what the previous one has cached.
    await delay(staleLimitMs);
    const before = readCounters();
    const ms = (await work()) ?? Number.NaN;
    const after = readCounters();
    const wireguardPercent = (100 * (after.wireguardTicks - before.wireguardTicks)) / (after.busyTicks - before.busyTicks);
    samples.push({ job, ms, requests: after.requests - before.requests, wireguardPercent });
    process.stderr.write(`  ${job}: ${Math.round(ms)} ms, ${after.requests - before.requests} requests\n`);
  }
  const inKernel = (job: Job, expression: string): Promise<void> => time(job, async () => (await call(expression))[job]);
  const get = (job: Job, path: string, isRight: (body: string) => boolean): Promise<void> =>
    time(job, async () => {
      const { ms, body } = await timeRequest(client, 'GET', path);
      assert.ok(isRight(body), `${path} is stale`);
      return ms;
    });

  await call(`create_folder(${listedFiles})`);
  await timeRequest(client, 'PUT', 'everyday.ipynb', notebook('first'));
  for (let round = 0; round < rounds; round += 1) {
    for (let k = 0; k < savesPerRound; k += 1) {
      const version = `version ${round}.${k}`;
      await time('save', async () => (await timeRequest(client, 'PUT', 'everyday.ipynb', notebook(version))).ms);
      await get('open', 'everyday.ipynb?type=notebook&content=1&hash=1', (body) => body.includes(version));
    }
    await inKernel('unpack', `unpack(${sizes.tracked})`);
    await inKernel('commit', 'commit_all()');
    await inKernel('status', 'status()');
    await inKernel('commitOne', 'commit_one()');
    await call(`os.rename("repository", "repository-${round}") or {}`);
    await time('list', () => timeListing(client, listedFiles));
    await inKernel('pieces', `write_in_pieces(${writtenMb})`);
  }
  return samples;
}
