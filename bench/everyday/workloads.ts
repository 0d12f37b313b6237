/** A user's everyday work on one Jupyter server, timed through its API alone. */
import assert from 'node:assert/strict';
import type { JupyterClient } from '../../test/servers/hosts/site/jupyter-client.ts';
import type { Workload } from '../compare.ts';
import { median } from '../median.ts';
import { roundsOr } from '../rounds.ts';
import { openCells, timeKernel, type CellSizes } from './cells.ts';
import { loadJobs, notebook, sizes, timeListing, timeRequest, uploadWheels } from './jobs.ts';

export interface Server {
  readonly client: JupyterClient;
}

const rounds = roundsOr(6);
const statusRepeats = 5;

export const saves: Workload<Server> = {
  subjects: { save: { what: 'Save a notebook' }, open: { what: 'Open a notebook' } },
  rounds: roundsOr(100),
  async prepare({ client }) {
    let count = 0;
    const measure = async (): Promise<{ save: number; open: number }> => {
      const version = `version ${(count += 1)}.`;
      // Regent's JupyterLab plugin adds this field.
      const save = await timeRequest(client, 'PUT', 'saves.ipynb', { ...notebook(version), regent_outputs: {} });
      const open = await timeRequest(client, 'GET', 'saves.ipynb?type=notebook&content=1&hash=1');
      assert.ok(open.body.includes(version), 'the notebook is stale');
      return { save: save.ms, open: open.ms };
    };
    // The first save also creates the file and its checkpoint.
    await measure();
    return measure;
  },
};

export const cellsOf = (cellSizes: CellSizes): Workload<Server> => ({
  subjects: { cell: { what: `Run ${cellSizes.trivialCells} trivial cells` }, print: { what: `Print ${cellSizes.printedLines} lines` } },
  rounds,
  async prepare({ client }, cleanup) {
    await timeRequest(client, 'PUT', 'cells.ipynb', notebook('cells'));
    return openCells(client, 'cells.ipynb', cellSizes, cleanup);
  },
});

export const kernels: Workload<Server> = {
  subjects: {
    start: { what: 'Start a kernel and run a cell' },
    restart: { what: 'Restart it and run a cell' },
    shutdown: { what: 'Shut it down' },
  },
  rounds,
  async prepare({ client }) {
    await timeRequest(client, 'PUT', 'kernel.ipynb', notebook('kernel'));
    return () => timeKernel(client, 'kernel.ipynb');
  },
};

export const gitOf = (files: number): Workload<Server> => ({
  subjects: {
    unpack: { what: `Unpack ${files} files` },
    commit: { what: `\`git add\` and \`commit\` ${files} files` },
    status: { what: `\`git status\` of ${files} files` },
    remove: { what: `Remove the repository of ${files} files` },
  },
  rounds,
  async prepare({ client }, cleanup) {
    const call = await loadJobs(client, cleanup);
    return async () => {
      const created = await call(`create_repository(${files})`);
      const statusMs: number[] = [];
      for (let k = 0; k < statusRepeats; k += 1) statusMs.push((await call('status()'))['status'] ?? NaN);
      return { ...created, status: median(statusMs), ...(await call('remove_repository()')) };
    };
  },
});

export const packages: Workload<Server> = {
  subjects: {
    install: { what: '`%pip install sympy` from a wheel' },
    sympy: { what: 'Import sympy' },
    pandas: { what: 'Import pandas from `%pip`' },
  },
  rounds,
  async prepare({ client }, cleanup) {
    const call = await loadJobs(client, cleanup);
    await uploadWheels(client);
    await call('install_pandas()');
    return () => call('use_packages()');
  },
};

export const listingOf = (files: number): Workload<Server> => ({
  subjects: { list: { what: `List ${files} files in Jupyter` } },
  rounds,
  async prepare({ client }, cleanup) {
    const call = await loadJobs(client, cleanup);
    await call(`create_folder(${files})`);
    return async () => ({ list: await timeListing(client, files) });
  },
});

export const smallWritesOf = (mib: number): Workload<Server> =>
  inKernel('pieces', `Write ${mib} MiB in 8 KiB pieces`, `write_in_pieces(${mib})`);
export const sqliteOf = (rows: number): Workload<Server> => inKernel('sqlite', `${rows} SQLite transactions`, `commit_rows(${rows})`);

export const cells = cellsOf({ trivialCells: 20, printedLines: 100_000 });
export const git = gitOf(sizes.tracked);
export const listing = listingOf(sizes.listed);
export const smallWrites = smallWritesOf(100);
export const sqlite = sqliteOf(200);

/** Builds a workload from one call of a function in jobs.py. */
function inKernel(key: string, what: string, expression: string): Workload<Server> {
  return {
    subjects: { [key]: { what } },
    rounds,
    async prepare({ client }, cleanup) {
      const call = await loadJobs(client, cleanup);
      return () => call(expression);
    },
  };
}
