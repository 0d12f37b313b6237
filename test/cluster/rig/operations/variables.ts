/** A notebook that has not asked for checkpoints, on a cluster with the default settings. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JupyterClient } from '../../../servers/hosts/site/jupyter-client.ts';
import { until } from '../../../support/deadline.ts';
import { asUser } from '../lifecycle/etcd-client.ts';
import { openJupyter } from '../storage-folder/disk.ts';
import { exceedLimit } from './file-operations/memory.ts';

interface Variables {
  readonly state: string;
  readonly problems: Readonly<Record<string, string>>;
}

export async function openNotebook(jupyter: JupyterClient, path: string) {
  await jupyter.request('PUT', `/api/contents/${path}`, {
    type: 'notebook',
    content: { cells: [], metadata: {}, nbformat: 4, nbformat_minor: 5 },
  });
  const session = await jupyter.request('POST', '/api/sessions', { path, type: 'notebook', kernel: { name: 'python3' } });
  const { id } = JSON.parse(String(session)).kernel as { id: string };
  const run = (code: string): Promise<string> => jupyter.runInKernel(id, code, true);
  const status = async (): Promise<Variables | undefined> =>
    JSON.parse(String(await jupyter.request('GET', `/api/regent/status?kernel=${id}`))).kernel?.variables;
  const files = (): Promise<string> => asUser(`ls /shared/home/.regent/variables | grep ${id} || true`);
  return {
    id,
    run,
    files,
    /** Waits until the status bar shows this state, and resolves to its problems. */
    async shows(state: string): Promise<Variables['problems']> {
      const read = (): Promise<Variables | null> => status().then((found) => (found?.state === state ? found : null));
      return (await until(`the variables of ${path} are ${state}`, read, 30_000, 100)).problems;
    },
    /** Runs a cell that ends the kernel's process, and waits for the next process. */
    async endWith(code: string): Promise<void> {
      const socket = await jupyter.connectToKernel(id);
      let hasRestarted = false;
      socket.on('message', (data: Buffer) => (hasRestarted ||= data.includes('"restarting"')));
      void run(code).catch(String);
      await until('the kernel restarts', () => hasRestarted, 60_000, 100).finally(() => socket.close());
    },
    isDeleted: () => until(`the checkpoint of ${path} is deleted`, async () => (await files()) === '', 20_000, 200),
  };
}

export function crashTests(): void {
  test('a kernel that runs out of memory returns with its variables, a restart empties it, and a shutdown deletes its checkpoint', async () => {
    await using jupyter = await openJupyter();
    const notebook = await openNotebook(jupyter, 'crash.ipynb');
    assert.equal(await notebook.run('x = 42; rows = [1, 2]; lazy = (row for row in rows)'), '');
    assert.deepEqual(Object.keys(await notebook.shows('partial')), ['lazy']);
    await notebook.endWith(`rows.append(3); ${await exceedLimit()}`);
    assert.match(
      await notebook.run('print(x, rows)'),
      /restored 2 variables as of the end of cell \[1\]\n.*not restored: lazy .*^42 \[1, 2\]$/ms,
    );
    await jupyter.request('POST', `/api/kernels/${notebook.id}/restart`);
    assert.equal(await notebook.run('y = 1; print("x" in globals())'), 'False\n');
    assert.notEqual(await notebook.files(), '');
    await jupyter.stopKernel(notebook.id);
    await notebook.isDeleted();
    await jupyter.request('DELETE', '/api/contents/crash.ipynb');
  });
}
