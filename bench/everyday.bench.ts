/**
 * Saving, git, pip and listings on a local cluster, against plain JupyterLab and release 0.3.0. One system runs at a time, and each
 * cluster is new, with default settings, on its own test host. REGENT_BENCH_PARTS selects among that part, `release`, and
 * `notebook-dir`.
 */
import assert from 'node:assert/strict';
import { cacheSeconds } from '../src/provision/storage.ts';
import { prepareRelease } from '../test/servers/hosts/releases.ts';
import { JupyterClient } from '../test/servers/hosts/site/jupyter-client.ts';
import { prepareCheckout } from '../test/servers/hosts/site/prepare-checkout.ts';
import { TestHost, thisCheckout } from '../test/servers/hosts/test-host.ts';
import { slowdown, timeJobs, type Samples } from './everyday/jobs.ts';
import { measureNotebookDir } from './everyday/notebook-dir.ts';
import { timePlainJupyter } from './everyday/plain.ts';
import { previousRelease, tableOf } from './everyday/table.ts';
import { selectParts } from './parts.ts';
import type { Row } from './run.ts';

/** The other rows use files that were accessed within the cache's timeout. */
const idleMs = process.env['REGENT_BENCH_IDLE'] === '0' ? undefined : (cacheSeconds + 10) * 1000;

const parts = new Map([
  ['release', measureRelease],
  ['notebook-dir', measureNotebookDir],
]);

export default async function measure(): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const part of selectParts(parts)) rows.push(...(await part()));
  return rows;
}

async function measureRelease(): Promise<readonly Row[]> {
  await prepareCheckout();
  const release = await prepareRelease(previousRelease);
  const plain = await timePlainJupyter();
  const previous = await timeCluster(release);
  const current = await timeCluster(thisCheckout, idleMs);
  return tableOf({ plain, previous, current });
}

async function timeCluster(checkout: string, idleForMs?: number): Promise<Samples> {
  await using cleanup = new AsyncDisposableStack();
  const host = cleanup.adopt(await TestHost.start('everyday', { runsEarlierReleases: true }), (started) => started.destroy());
  const launcher = await host.install(checkout);
  const { exitCode, stdout, stderr } = await launcher(['up', '--name', `everyday${process.pid.toString(36)}`, '--json']);
  assert.equal(exitCode, 0, `up failed for ${checkout}:\n${stdout}${stderr}`);
  const { jupyterUrl } = JSON.parse(stdout) as { jupyterUrl: string };
  return await timeJobs(cleanup.use(await JupyterClient.open(host.pid, jupyterUrl, { slowdown })), idleForMs);
}
