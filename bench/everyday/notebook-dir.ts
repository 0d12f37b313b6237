/** File work with `--notebook-dir`, against plain JupyterLab on the same disk and a cluster with the default share. */
import { chownSync, mkdtempDisposableSync } from 'node:fs';
import { JupyterClient } from '../../test/servers/hosts/site/jupyter-client.ts';
import { median } from '../median.ts';
import { spread, withCluster } from '../own-cluster.ts';
import type { Row } from '../run.ts';
import { loadJobs, notebook, sizes, slowdown, timeRequest } from './jobs.ts';
import { withPlainJupyter } from './plain.ts';

const [writtenMib, committedRows, repeats] = [100, 200, 10];
/** Not the containers' uid, so that the mount maps ids. */
const owner = 41234;

const jobs = [
  ['save', 'Save a notebook'],
  ['status', `\`git status\`, ${sizes.tracked} files`],
  ['commit', '`git add` and `commit` of them'],
  ['unpack', 'Unpack them'],
  ['pieces', `Write ${writtenMib} MiB in 8 KiB pieces`],
  ['sqlite', `${committedRows} SQLite transactions`],
] as const;

/** Milliseconds by job. */
type Samples = Record<string, number[]>;

export async function measureNotebookDir(): Promise<readonly Row[]> {
  using folder = mkdtempDisposableSync('/var/tmp/regent-notebooks-');
  chownSync(folder.path, owner, owner);
  const share = await timeCluster([]);
  const plain = await withPlainJupyter(timeFileJobs);
  const own = await timeCluster(['--notebook-dir', folder.path]);
  return jobs.map(([job, title]): Row => {
    const text = (samples: Samples): string => spread(samples[job] ?? []).text;
    const slowdownOf = median(own[job] ?? []) / median((job === 'save' ? share : plain)[job] ?? []);
    return {
      what: `--notebook-dir: ${title}, against ${job === 'save' ? 'the share' : 'plain'}`,
      measured: `${text(own)}; plain ${text(plain)}, the share ${text(share)}`,
      ratio: 1 / slowdownOf,
      figure: [`notebook-dir.${job}`, slowdownOf],
      cells: [`With \`notebook-dir\`: ${title}`, text(plain), '', `${text(own)}; share: ${text(share)}`],
    };
  });
}

function timeCluster(options: readonly string[]): Promise<Samples> {
  return withCluster(async ({ jupyterUrl }) => {
    await using client = await JupyterClient.open(process.pid, jupyterUrl, { slowdown });
    return await timeFileJobs(client);
  }, options);
}

async function timeFileJobs(client: JupyterClient): Promise<Samples> {
  const samples: Samples = {};
  const call = await loadJobs(client);
  const time = async (expression: string): Promise<void> => {
    for (const [job, ms = Number.NaN] of Object.entries(await call(expression))) (samples[job] ??= []).push(ms);
  };
  const save = async (version: string): Promise<number> => (await timeRequest(client, 'PUT', 'everyday.ipynb', notebook(version))).ms;
  // The first save also creates the checkpoint.
  await save('first');
  for (let round = 0; round < sizes.rounds; round += 1) {
    await time(`create_repository(${sizes.tracked})`);
    for (let k = 0; k < repeats; k += 1) await time('status()');
    for (const job of ['remove_repository()', `write_in_pieces(${writtenMib})`, `commit_rows(${committedRows})`]) await time(job);
    for (let k = 0; k < repeats; k += 1) (samples['save'] ??= []).push(await save(`version ${round}.${k}`));
  }
  return samples;
}
