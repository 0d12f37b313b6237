/** An upload to each kind of storage on a local cluster, against plain JupyterLab. REGENT_BENCH_PARTS selects among them. */
import { compare } from './compare.ts';
import { withPlainAndCluster } from './everyday/plain.ts';
import { upload } from './everyday/upload.ts';
import type { LimitName } from './goals.ts';
import { createNotebookDir, inNotebookDir, withSetting } from './notebook-dir.ts';
import { replicatedStorage } from './own-cluster.ts';
import { selectParts } from './parts.ts';
import type { Row } from './run.ts';

const onCluster = (options: readonly string[], limits: LimitName): Promise<readonly Row[]> =>
  withPlainAndCluster(options, (servers) => compare(upload, servers, () => limits));

async function toNotebookDir(): Promise<readonly Row[]> {
  using folder = createNotebookDir();
  return inNotebookDir(await onCluster(['--notebook-dir', folder.path], 'upload.folder'));
}

const parts = new Map([
  ['default', () => onCluster([], 'upload.folder')],
  ['notebook-dir', toNotebookDir],
  ['replicated', async () => withSetting('storage: replicated', await onCluster(replicatedStorage, 'upload.replicated'))],
]);

export default async function measure(): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const part of selectParts(parts)) rows.push(...(await part()));
  return rows;
}
