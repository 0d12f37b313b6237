/** Server extensions that look behind the contents manager, or replace it, together with earlier versions. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { newFolder } from '../../contract/backup/fixtures.ts';
import { isInNamespace, rerunInNamespace } from '../../contract/namespace.ts';
import { noNode, NodeRoot } from '../../contract/ports/real-node.ts';
import { baseUrl, contents, startServer, type Server } from '../features/versions/server.ts';
import { provideCompatImage } from './image.ts';

interface Notebook {
  readonly cells: readonly { readonly source: string }[];
}

function saveNotebook(path: string, source: string, metadata = {}): Promise<unknown> {
  const cells = [{ cell_type: 'code', id: 'c', source, metadata: {}, outputs: [], execution_count: null }];
  return contents('PUT', path, { type: 'notebook', content: { cells, metadata, nbformat: 4, nbformat_minor: 5 } });
}

async function call<T>(method: string, route: string, body?: object): Promise<T> {
  const headers = { authorization: 'token token', connection: 'close' };
  const response = await fetch(baseUrl + route, { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) });
  const text = await response.text();
  assert.ok(response.ok, `${route}: ${response.status} ${text}`);
  return JSON.parse(text) as T;
}

function cases(): void {
  let root: NodeRoot;
  let server: Server;
  before(async () => {
    root = new NodeRoot(await provideCompatImage());
    server = await startServer(root, newFolder());
  });
  after(() => server.kill().then(() => root.remove()));

  test('nbdime compares a notebook with its newest checkpoint, also after a failover', async () => {
    const diff = (): Promise<{ base: Notebook; diff: unknown }> => call('POST', 'nbdime/api/diff', { base: 'checkpoint:a.ipynb' });
    for (const source of ['first', 'second']) await saveNotebook('a.ipynb', source);
    assert.equal((await diff()).base.cells[0]?.source, 'first');
    await contents('POST', 'a.ipynb/checkpoints');
    await saveNotebook('a.ipynb', 'third');
    await server.kill();
    server = await startServer(root, server.share);
    const result = await diff();
    assert.equal(result.base.cells[0]?.source, 'second');
    assert.match(JSON.stringify(result.diff), /third/);
  });

  test('a Jupytext pair opens with the restored cells, and both of its files outlast rm', async () => {
    for (const source of ['rate = 1', 'rate = 2']) await saveNotebook('pair.ipynb', source, { jupytext: { formats: 'ipynb,py:percent' } });
    server.container.inside('touch -d "1 minute ago" /shared/notebooks/pair.*');
    await contents('POST', 'pair.ipynb/checkpoints/checkpoint');
    assert.equal((await contents<{ content: Notebook }>('GET', 'pair.ipynb')).content.cells[0]?.source, 'rate = 1');
    const paths = ['pair.ipynb', 'pair.py'];
    const saved = paths.map((path) => server.read(path));
    for (const path of paths) rmSync(join(server.share, 'notebooks', path));
    const { versions } = await call<{ versions: { id: string; path: string }[] }>('GET', 'api/regent/versions?path=');
    for (const { path, id } of versions) await call('POST', `api/regent/versions/restore?path=${path}&id=${id}`);
    assert.deepEqual(
      paths.map((path) => server.read(path)),
      saved,
    );
  });
}

if (isInNamespace) describe('versions', cases);
else
  test('earlier versions with nbdime and Jupytext', { skip: noNode, timeout: 900_000 }, async (t) => {
    await provideCompatImage();
    await rerunInNamespace(t, import.meta.filename);
  });
