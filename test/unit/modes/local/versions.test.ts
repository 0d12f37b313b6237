import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { idOf } from '../../../../src/host/versions/contents.ts';
import { VersionStore } from '../../../../src/modes/local/versions/store.ts';
import { selectVersion } from '../../../../src/modes/local/upgrade/service-files.ts';
import { readManifest } from '../../../../src/host/versions/manifest.ts';

function setUp(context: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'regent-versions-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const [root, state] = [join(folder, 'checkout'), join(folder, 'state')];
  const write = (file: string, text = 'original'): void => {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), text);
  };
  write('package.json', '{"version":"1.2.3"}');
  write('package-lock.json', JSON.stringify({ packages: { 'node_modules/used': {}, 'node_modules/tool': { dev: true } } }));
  for (const file of ['src/main.ts', 'node_modules/used/index.js', 'node_modules/tool/index.js', 'node', 'etcd', 'etcdctl', 'etcdutl'])
    write(file);
  const store = new VersionStore(state, join(folder, 'locks'));
  const add = async (name: string, id = idOf(root)): Promise<string> => {
    mkdirSync(join(state, name), { recursive: true });
    await store.add(name, id, { root, node: join(root, 'node'), etcdFolder: root });
    return id;
  };
  const purge = (name: string): Promise<void> => {
    rmSync(join(state, name), { recursive: true });
    return store.collect(name);
  };
  return { root, state, store, write, add, purge };
}

test('a copy has no development modules, and later edits do not reach it', async (context) => {
  const { store, write, add } = setUp(context);
  const copy = store.path(await add('a'));
  for (const file of ['src/main.ts', 'node_modules/used/index.js']) {
    write(file, 'edited');
    assert.equal(readFileSync(join(copy, file), 'utf8'), 'original');
  }
  assert.deepEqual(readdirSync(join(copy, 'node_modules')).sort(), ['.bin', 'used']);
});

test('the id follows the sources, but not tests, caches or editor files', (context) => {
  const { root, write } = setUp(context);
  const id = idOf(root);
  assert.match(id, /^1\.2\.3-[0-9a-f]{12}$/);
  for (const file of ['test/a.ts', 'src/.main.ts.swp', 'image/__pycache__/a.pyc']) write(file);
  assert.equal(idOf(root), id);
  write('image/init');
  assert.notEqual(idOf(root), id);
});

test('clusters that start together share one copy, which the last purge deletes', async (context) => {
  const { state, store, add, purge } = setUp(context);
  const [id] = await Promise.all([add('a'), store.collect('c'), add('b')]);
  const { birthtimeMs } = statSync(store.path(id));
  await add('b');
  await purge('a');
  assert.equal(statSync(store.path(id)).birthtimeMs, birthtimeMs);
  await purge('b');
  assert.deepEqual(readdirSync(state), []);
});

test('both versions of an upgrade stay until that cluster releases one', async (context) => {
  const { store, write, add } = setUp(context);
  const old = await add('a');
  store.select('a', old);
  write('src/main.ts', 'next');
  const next = await add('a');
  const present = (): readonly string[] => [old, next].filter((id) => existsSync(store.path(id)));
  await store.collect('b');
  assert.deepEqual(present(), [old, next]);
  store.select('a', next);
  await store.collect('a');
  assert.deepEqual(present(), [next]);
});

test('sources that change during the command leave no copy', async (context) => {
  const { root, state, write, add } = setUp(context);
  const id = idOf(root);
  write('src/main.ts', 'pulled');
  await assert.rejects(add('a', id), /its files changed/);
  assert.deepEqual(readdirSync(join(state, '.versions')), []);
});

test('a copy from before a reboot is replaced if it was never synced', async (context) => {
  const { store, add } = setUp(context);
  const copy = store.path(await add('a'));
  writeFileSync(join(copy, 'version.json'), JSON.stringify({ ...readManifest(copy), bootId: 'earlier' }));
  writeFileSync(join(copy, 'src/main.ts'), '');
  await add('a');
  assert.equal(readFileSync(join(copy, 'src/main.ts'), 'utf8'), 'original');
});

test("the data folders' service can restart as soon as an upgrade has selected the new copy", async (context) => {
  const { state, store, write, add } = setUp(context);
  write('src/bin/keep_data_folders.py', 'the service');
  const id = await add('a');
  const cluster = { name: 'a', runDir: join(state, 'run') };
  const script = join(store.link('a'), 'src/provision/data-folders/keep_mounted.py');
  selectVersion(cluster, id, store);
  assert.equal(existsSync(script), false, 'a cluster without data folders needs no link');
  mkdirSync(join(cluster.runDir, 'service/data'), { recursive: true });
  writeFileSync(join(cluster.runDir, 'service/data/run'), `exec /usr/bin/env python3 -BES -Xutf8 ${script}\n`);
  selectVersion(cluster, id, store);
  assert.equal(readFileSync(script, 'utf8'), 'the service');
  assert.equal(idOf(store.path(id)), id);
});
