/** An upload to each kind of storage on a local cluster, against plain JupyterLab. REGENT_BENCH_PARTS selects among them. */
import { compare } from './compare.ts';
import { withPlainAndCluster } from './everyday/plain.ts';
import { upload } from './everyday/upload.ts';
import type { LimitName } from './goals.ts';
import { createNotebookDir, withSetting } from './notebook-dir.ts';
import { selectParts } from './parts.ts';
import type { Row } from './run.ts';
import { createStorageFolder } from './storage-folder.ts';

const onCluster = (options: readonly string[], limits: LimitName): Promise<readonly Row[]> =>
  withPlainAndCluster(options, (servers) => compare(upload, servers, () => limits));

async function inFolder(flag: string, create: typeof createStorageFolder): Promise<readonly Row[]> {
  using folder = create();
  return withSetting(flag, await onCluster([`--${flag}`, folder.path], 'upload.folder'));
}

const parts = new Map([
  ['glusterfs', () => onCluster([], 'upload.glusterfs')],
  ['notebook-dir', () => inFolder('notebook-dir', createNotebookDir)],
  ['storage', () => inFolder('storage', createStorageFolder)],
]);

export default async function measure(): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const part of selectParts(parts)) rows.push(...(await part()));
  return rows;
}
