/** What JupyterLab's editors and file browser ask of the server. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import type { Workload } from '../compare.ts';
import { roundsOr } from '../rounds.ts';
import { elapsedMs, loadJobs, notebook, timeRequest } from './jobs.ts';
import type { Server } from './workloads.ts';

const rounds = roundsOr(10);
const plotBytes = 30_000;

const pathIn = (body: string): string => encodeURIComponent((JSON.parse(body) as { path: string }).path);

/** An explicit save also asks for a checkpoint. One cell's source changes between saves, and the plots stay. */
export const plotsOf = (plots: number): Workload<Server> => ({
  subjects: {
    savePlots: { what: `Save a notebook of ${plots} plots, with a checkpoint` },
    openPlots: { what: `Open a notebook of ${plots} plots` },
  },
  rounds,
  async prepare({ client }) {
    const path = `plots-${plots}.ipynb`;
    const images = Array.from({ length: plots }, () => randomBytes(plotBytes).toString('base64'));
    let count = 0;
    const measure = async (): Promise<{ savePlots: number; openPlots: number }> => {
      const version = `version ${(count += 1)}.`;
      const model = notebook(version, plots, (k) => [{ output_type: 'display_data', data: { 'image/png': images[k] }, metadata: {} }]);
      const save = await timeRequest(client, 'PUT', path, { ...model, regent_outputs: {} });
      const checkpoint = await timeRequest(client, 'POST', `${path}/checkpoints`);
      const open = await timeRequest(client, 'GET', `${path}?type=notebook&content=1&hash=1`);
      assert.ok(open.body.includes(version), 'the notebook is stale');
      return { savePlots: save.ms + checkpoint.ms, openPlots: open.ms };
    };
    await measure();
    return measure;
  },
});

export const textFileOf = (kb: number): Workload<Server> => ({
  subjects: {
    saveText: { what: `Save a text file of ${kb} kB` },
    openText: { what: `Open a text file of ${kb} kB` },
    download: { what: `Download a file of ${kb} kB` },
    duplicate: { what: `Duplicate a file of ${kb} kB` },
    rename: { what: `Rename a file of ${kb} kB` },
    delete: { what: `Delete a file of ${kb} kB` },
  },
  rounds,
  async prepare({ client }) {
    const path = `table-${kb}.csv`;
    const measure = async (): Promise<Record<string, number>> => {
      const content = randomBytes(kb * 490)
        .toString('hex')
        .replaceAll(/.{49}/g, '$&\n');
      const save = await timeRequest(client, 'PUT', path, { type: 'file', format: 'text', content });
      const open = await timeRequest(client, 'GET', `${path}?type=file&format=text&content=1&hash=1`);
      const download = await elapsedMs(async () => assert.ok((await client.request('GET', `/files/${path}`)) === content));
      const copy = await timeRequest(client, 'POST', '', { copy_from: path });
      const rename = await timeRequest(client, 'PATCH', pathIn(copy.body), { path: `renamed-${path}` });
      const deletion = await timeRequest(client, 'DELETE', `renamed-${path}`);
      return { saveText: save.ms, openText: open.ms, download, duplicate: copy.ms, rename: rename.ms, delete: deletion.ms };
    };
    await measure();
    return measure;
  },
});

export const folderOf = (files: number): Workload<Server> => ({
  subjects: {
    copyFolder: { what: `Duplicate a folder of ${files} files` },
    renameFolder: { what: `Rename a folder of ${files} files` },
    deleteFolder: { what: `Delete a folder of ${files} files` },
  },
  rounds: roundsOr(6),
  async prepare({ client }, cleanup) {
    const call = await loadJobs(client, cleanup);
    await call(`create_tree(${files})`);
    return async () => {
      const copy = await timeRequest(client, 'POST', '', { copy_from: `tree-${files}` });
      const rename = await timeRequest(client, 'PATCH', pathIn(copy.body), { path: 'renamed' });
      const deletion = await timeRequest(client, 'DELETE', 'renamed');
      return { copyFolder: copy.ms, renameFolder: rename.ms, deleteFolder: deletion.ms };
    };
  },
});

/** The requests that the page waits for before it shows anything, apart from the scripts, which the browser caches. */
const pageRequests = ['/lab', '/api/me', '/api/kernelspecs', '/api/sessions', '/lab/api/settings', '/lab/api/workspaces'];

export const page: Workload<Server> = {
  subjects: { page: { what: "Load the page's HTML, settings and sessions" }, create: { what: 'Create a notebook' } },
  rounds,
  prepare: ({ client }) =>
    Promise.resolve(async () => {
      const loadMs = await elapsedMs(async () => {
        for (const path of pageRequests) assert.ok(await client.request('GET', path), `${path} is missing`);
      });
      return { page: loadMs, create: (await timeRequest(client, 'POST', '', { type: 'notebook' })).ms };
    }),
};
