/** Saves, cells, git, pip and listings on a local cluster, against plain JupyterLab. REGENT_BENCH_PARTS selects among them. */
import { setTimeout as delay } from 'node:timers/promises';
import { cacheSeconds } from '../src/provision/storage.ts';
import { compare, type Workload } from './compare.ts';
import { loadJobs, sizes, timeListing } from './everyday/jobs.ts';
import { withPlainAndCluster, type Servers } from './everyday/plain.ts';
import { cells, git, listing, packages, saves, smallWrites, sqlite, type Server } from './everyday/workloads.ts';
import { findLimits } from './goals.ts';
import { createNotebookDir, inNotebookDir, withSetting } from './notebook-dir.ts';
import { selectParts } from './parts.ts';
import type { Row } from './run.ts';
import { createStorageFolder } from './storage-folder.ts';

type Part = (servers: Servers) => Promise<readonly Row[]>;

const onShare =
  (workload: Workload<Server>): Part =>
  (servers) =>
    compare(workload, servers, (key) => findLimits(`everyday.${key}`));

const parts = new Map<string, Part | 'notebook-dir' | 'storage'>([
  ['save', onShare(saves)],
  ['cells', onShare(cells)],
  ['git', onShare(git)],
  ['sqlite', onShare(sqlite)],
  ['packages', onShare(packages)],
  ['listing', onShare(listing)],
  ['expired-cache', afterCacheExpiry],
  ['notebook-dir', 'notebook-dir'],
  ['storage', 'storage'],
]);

export default async function measure(): Promise<readonly Row[]> {
  const selected = selectParts(parts);
  const shareParts = selected.filter((part) => typeof part !== 'string');
  const rows: Row[] = [];
  if (shareParts.length > 0)
    await withPlainAndCluster([], async (servers) => {
      for (const part of shareParts) rows.push(...(await part(servers)));
    });
  if (selected.includes('notebook-dir')) {
    using folder = createNotebookDir();
    await withPlainAndCluster(['--notebook-dir', folder.path], async (servers) => {
      for (const workload of [saves, git, sqlite, smallWrites])
        rows.push(...inNotebookDir(await compare(workload, servers, (key) => findLimits(`notebook-dir.${key}`))));
    });
  }
  if (selected.includes('storage')) {
    using folder = createStorageFolder();
    await withPlainAndCluster(['--storage', folder.path], async (servers) => {
      for (const workload of [saves, cells, git, sqlite, smallWrites, packages, listing])
        rows.push(...withSetting('storage', await compare(workload, servers, () => 'storage.everyday')));
    });
  }
  return rows;
}

/** Times the first access to files that the share's cache no longer holds. */
async function afterCacheExpiry([, { client }]: Servers): Promise<readonly Row[]> {
  await using cleanup = new AsyncDisposableStack();
  const call = await loadJobs(client, cleanup);
  await call(`create_folder(${sizes.listed})`);
  await call(`create_repository(${sizes.tracked})`);
  await delay((cacheSeconds + 10) * 1000);
  const row = (job: string, ms = NaN): Row => {
    const what = `${job} after the cache has expired`;
    const measured = `${Math.round(ms)} ms`;
    return { what, measured, cells: [what, '', measured] };
  };
  return [row('`git status`', (await call('status()'))['status']), row('The listing', await timeListing(client))];
}
