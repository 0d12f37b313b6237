/**
 * Everyday jobs on a local cluster, against plain JupyterLab and OpenSSH, and the time of Regent's commands. A job that has an input runs
 * with a small and a ten times larger one. REGENT_BENCH_PARTS selects among them.
 */
import { compare, type Workload } from './compare.ts';
import { changes, queries, timeCommands } from './everyday/commands.ts';
import { folderOf, page, plotsOf, textFileOf } from './everyday/files.ts';
import { sizes } from './everyday/jobs.ts';
import { withPlainAndCluster, type Servers } from './everyday/plain.ts';
import { copiesOf, login, type SshServer } from './everyday/ssh.ts';
import { terminalOf } from './everyday/terminal.ts';
import { uploadOf } from './everyday/upload.ts';
import * as workloads from './everyday/workloads.ts';
import { findLimits } from './goals.ts';
import { createNotebookDir, inNotebookDir } from './notebook-dir.ts';
import { selectParts } from './parts.ts';
import type { Row } from './run.ts';

type Part = (servers: Servers) => Promise<readonly Row[]>;

function onShare(...each: readonly Workload<SshServer>[]): Part {
  return async (servers) => {
    const rows: Row[] = [];
    for (const workload of each) rows.push(...(await compare(workload, servers, (key) => findLimits(`everyday.${key}`) ?? 'everyday.job')));
    // A job without an input is the same at both sizes.
    return [...new Map(rows.map((row) => [row.what, row])).values()];
  };
}

const atBothSizes = (workloadOf: (scale: number) => Workload<SshServer>): Part => onShare(workloadOf(1), workloadOf(10));

export const parts = new Map<string, Part | 'notebook-dir'>([
  ['page', onShare(page)],
  ['save', onShare(workloads.saves)],
  ['plots', atBothSizes((scale) => plotsOf(15 * scale))],
  ['files', atBothSizes((scale) => textFileOf(400 * scale))],
  ['folders', atBothSizes((scale) => folderOf(70 * scale))],
  ['upload', atBothSizes((scale) => uploadOf(3 * scale))],
  ['listing', atBothSizes((scale) => workloads.listingOf(150 * scale))],
  ['kernels', onShare(workloads.kernels)],
  ['cells', atBothSizes((scale) => workloads.cellsOf({ trivialCells: 4 * scale, printedLines: 6_000 * scale }))],
  ['terminal', atBothSizes((scale) => terminalOf({ commands: 5 * scale, lines: 30_000 * scale }))],
  ['git', atBothSizes((scale) => workloads.gitOf(sizes.tracked * scale))],
  ['sqlite', atBothSizes((scale) => workloads.sqliteOf(20 * scale))],
  ['small-writes', atBothSizes((scale) => workloads.smallWritesOf(10 * scale))],
  ['packages', onShare(workloads.packages)],
  ['ssh', onShare(login)],
  ['cp', atBothSizes((scale) => copiesOf({ mib: 12 * scale, files: 60 * scale }))],
  ['queries', ([, { name }]) => timeCommands(name, queries)],
  ['changes', ([, { name }]) => timeCommands(name, changes)],
  ['notebook-dir', 'notebook-dir'],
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
      for (const workload of [workloads.saves, workloads.git, workloads.sqlite, workloads.smallWrites])
        rows.push(...inNotebookDir(await compare(workload, servers, (key) => findLimits(`notebook-dir.${key}`))));
    });
  }
  return rows;
}
