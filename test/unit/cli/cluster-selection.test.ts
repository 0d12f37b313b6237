// @tags linux
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { defaultSocketPath } from '../../../src/api/socket-path.ts';
import { selectCluster } from '../../../src/modes/selection.ts';
import { selectedOutput } from '../../../src/cli/named-output.ts';
import { createOutput } from '../../../src/util/output.ts';

const name = `select${process.pid}`;
const folder = mkdtempSync(join(tmpdir(), 'regent-selection-'));
after(() => rmSync(folder, { recursive: true }));

function file(settings: object): string {
  const path = join(folder, randomUUID());
  writeFileSync(path, JSON.stringify({ name, ...settings }));
  return path;
}

test('a file of `up` selects the local cluster, and a file of `run` its daemon', () => {
  assert.deepEqual(selectCluster({ config: file({ nodes: 3 }) }, {}), { kind: 'local', name });
  assert.deepEqual(selectCluster({ config: file({ 'infra-etcd': 'http://a:1' }) }, {}), {
    kind: 'socket',
    name,
    socket: defaultSocketPath(name),
  });
});

test('options override the environment, which overrides the file', () => {
  const config = file({ socket: '/file.sock' });
  const environment = { REGENT_ENDPOINT: 'https://a:1', REGENT_CREDENTIALS: '/a.pem' };
  assert.deepEqual(selectCluster({ config }, environment), { kind: 'tls', name, endpoints: ['https://a:1'], credentials: '/a.pem' });
  assert.deepEqual(selectCluster({ config, socket: '/option.sock' }, environment), { kind: 'socket', name, socket: '/option.sock' });
});

test("one file serves the daemon's host and a workstation", () => {
  const shared = { 'infra-etcd': 'http://a:1', 'api-listen': '0.0.0.0:1', endpoint: 'https://a:1' };
  const [present, absent] = [file({}), join(folder, 'absent')];
  assert.equal(selectCluster({ config: file({ ...shared, socket: present, credentials: absent }) }, {}).kind, 'socket');
  assert.equal(selectCluster({ config: file({ ...shared, socket: absent, credentials: present }) }, {}).kind, 'tls');
});

test('contradictory or incomplete selections are refused', () => {
  assert.throws(() => selectCluster({ socket: '/a', endpoint: 'https://a:1' }, {}), /cannot be used together/);
  assert.throws(() => selectCluster({ endpoint: 'https://a:1' }, {}), /needs --credentials/);
  assert.throws(() => selectCluster({ credentials: '/a' }, {}), /needs --endpoint/);
  assert.throws(() => selectCluster({ endpoint: 'http://a:1', credentials: '/a' }, {}), /not allowed/);
});

test('settings that do not select a cluster are ignored in the environment', () => {
  assert.deepEqual(selectCluster({ name }, { REGENT_NODES: 'many' }), { kind: 'local', name });
});

test('hints repeat the selection, quoted for a shell', async () => {
  let written = '';
  const stream = { write: (text: string) => (written += text) };
  const output = await selectedOutput(
    createOutput({ json: false, quiet: false, redraw: false }, stream, stream),
    { socket: '/a b/$&' },
    {},
  );
  output.out('`./regent resume --name ops`, `./regent ssh --name ops ops-0 ls`, "`./regent down`"');
  assert.equal(written, "`./regent resume --socket '/a b/$&'`, `./regent ssh --socket '/a b/$&' ops-0 ls`, \"`./regent down`\"");
});
