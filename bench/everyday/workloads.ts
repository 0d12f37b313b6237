/** A user's everyday work on one Jupyter server, timed through its API alone. */
import assert from 'node:assert/strict';
import type { JupyterClient } from '../../test/servers/hosts/site/jupyter-client.ts';
import type { Workload } from '../compare.ts';
import { median } from '../median.ts';
import { roundsOr } from '../rounds.ts';
import { cellsPerSample, openCells, printedLines } from './cells.ts';
import { loadJobs, notebook, sizes, timeListing, timeRequest, uploadWheels } from './jobs.ts';

export interface Server {
  readonly client: JupyterClient;
}

const rounds = roundsOr(6);
const writtenMib = 100;
const committedRows = 200;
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

export const cells: Workload<Server> = {
  subjects: { cell: { what: `Run ${cellsPerSample} trivial cells` }, print: { what: `Print ${printedLines} lines` } },
  rounds,
  async prepare({ client }, cleanup) {
    await timeRequest(client, 'PUT', 'cells.ipynb', notebook('cells'));
    return openCells(client, 'cells.ipynb', cleanup);
  },
};

export const git: Workload<Server> = {
  subjects: {
    unpack: { what: `Unpack ${sizes.tracked} files` },
    commit: { what: '`git add` and `commit` them' },
    status: { what: '`git status`' },
    remove: { what: 'Remove the repository' },
  },
  rounds,
  async prepare({ client }, cleanup) {
    const call = await loadJobs(client, cleanup);
    return async () => {
      const created = await call(`create_repository(${sizes.tracked})`);
      const statusMs: number[] = [];
      for (let k = 0; k < statusRepeats; k += 1) statusMs.push((await call('status()'))['status'] ?? NaN);
      return { ...created, status: median(statusMs), ...(await call('remove_repository()')) };
    };
  },
};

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

export const listing: Workload<Server> = {
  subjects: { list: { what: `List ${sizes.listed} files in Jupyter` } },
  rounds,
  async prepare({ client }, cleanup) {
    const call = await loadJobs(client, cleanup);
    await call(`create_folder(${sizes.listed})`);
    return async () => ({ list: await timeListing(client) });
  },
};

export const smallWrites = inKernel('pieces', `Write ${writtenMib} MiB in 8 KiB pieces`, `write_in_pieces(${writtenMib})`);
export const sqlite = inKernel('sqlite', `${committedRows} SQLite transactions`, `commit_rows(${committedRows})`);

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
