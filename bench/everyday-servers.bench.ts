/**
 * Everyday jobs and failovers on three test hosts: a new deployment, which has `share-cache: 1s`, against one of release 0.4.0, which has no
 * cache. REGENT_ROUNDS sets the repetitions.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { staleLimitMs } from '../src/provision/storage.ts';
import { prepareRelease } from '../test/servers/hosts/releases.ts';
import { DeployedCluster } from '../test/servers/hosts/site/deployed-cluster.ts';
import type { JupyterClient } from '../test/servers/hosts/site/jupyter-client.ts';
import { prepareCheckout } from '../test/servers/hosts/site/prepare-checkout.ts';
import { Site } from '../test/servers/hosts/site/site.ts';
import { thisCheckout } from '../test/servers/hosts/test-host.ts';
import { loadJobs, notebook, sizes, slowdown, timeRequest } from './everyday/jobs.ts';
import { meterOf } from './everyday/server-meter.ts';
import { median } from './median.ts';
import { spread } from './own-cluster.ts';
import type { Row } from './run.ts';
import { cutWorstHost, killLeader } from './server-faults.ts';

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
  killedLeader: 'A killed leader, until a save and a cell succeed',
  powerCut: 'A power cut, until the same',
};
type Job = keyof typeof jobs;

interface Sample {
  readonly job: Job;
  readonly ms: number;
  readonly requests?: number;
  /** wireguard-go's share of the machine's CPU time. */
  readonly wireguardPercent?: number;
}

export default async function measure(): Promise<readonly Row[]> {
  await prepareCheckout();
  const release = await prepareRelease('48c385b3');
  const current = await timeDeployment(thisCheckout);
  const previous = await timeDeployment(release);
  return (Object.keys(jobs) as Job[]).map((job): Row => {
    const [before, now] = [summarize(previous, job), summarize(current, job)];
    const requests = now.requests === '' ? '' : `${before.requests}; ${now.requests}`;
    return {
      what: jobs[job],
      measured: `${now.text}; 0.4.0 ${before.text}; requests ${requests}; wireguard-go ${now.wireguard}`,
      figure: [`everyday-servers.${job}`, now.medianMs / before.medianMs],
      cells: [jobs[job], before.text, now.text, requests, now.wireguard],
    };
  });
}

function summarize(all: readonly Sample[], job: Job): ReturnType<typeof spread> & { requests: string; wireguard: string } {
  const samples = all.filter((sample) => sample.job === job);
  const medianOf = (field: 'requests' | 'wireguardPercent', unit = ''): string => {
    const values = samples.flatMap((sample) => sample[field] ?? []);
    return values.length === 0 ? '' : `${Math.round(median(values))}${unit}`;
  };
  return { ...spread(samples.map(({ ms }) => ms)), requests: medianOf('requests'), wireguard: medianOf('wireguardPercent', ' %') };
}

async function timeDeployment(checkout: string): Promise<readonly Sample[]> {
  await using cleanup = new AsyncDisposableStack();
  const site = cleanup.adopt(await Site.start(3, { runsEarlierReleases: true }), (started) => started.destroy());
  const cluster = new DeployedCluster(site);
  cluster.launcher = join(checkout, 'regent');
  await cluster.deploy();
  await cluster.redundant();
  const samples = await timeWork(cluster, cleanup.use(await cluster.client({ slowdown })));
  const client = cleanup.use(await cluster.client());
  for (let round = 0; round < sizes.rounds; round += 1)
    samples.push({ job: 'killedLeader', ms: await killLeader(client, () => cluster.healthy()) });
  for (let round = 0; round < sizes.rounds; round += 1) samples.push({ job: 'powerCut', ms: (await cutWorstHost(cluster, client)).usable });
  process.stderr.write(
    `  killed leaders: ${samples.flatMap(({ job, ms }) => (job === 'killedLeader' ? Math.round(ms) : [])).join(', ')} ms\n`,
  );
  return samples;
}

async function timeWork(cluster: DeployedCluster, client: JupyterClient): Promise<Sample[]> {
  const [call, readCounters] = [await loadJobs(client), await meterOf(cluster)];
  const samples: Sample[] = [];
  async function time(job: Job, work: () => Promise<number | undefined>): Promise<void> {
    // No job profits from what the previous one has cached.
    await delay(staleLimitMs);
    const before = await readCounters();
    const ms = (await work()) ?? Number.NaN;
    const after = await readCounters();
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
  for (let round = 0; round < sizes.rounds; round += 1) {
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
    await get('list', 'many', (body) => (JSON.parse(body) as { content: unknown[] }).content.length === listedFiles);
    await inKernel('pieces', `write_in_pieces(${writtenMb})`);
  }
  return samples;
}
