/** Third-party clients against the embedded master: npm's `mesos-framework` and PyPI's `pymesos`. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { after, before, test } from 'node:test';
import { installFixture, installPythonFixture } from '../fixtures/install.ts';
import { Cluster } from './mesos/cluster.ts';

const fixtures = resolve(import.meta.dirname, '../fixtures');
const image = 'regent-node:latest';
const network = 'calico-net';
const timeoutMs = 120_000;

let cluster: Cluster;
before(async () => {
  cluster = await Cluster.start();
});
after(() => cluster.end());

type LogLine = { readonly what: string } & Readonly<Record<string, unknown>>;

/** Runs a program and parses its JSON lines. Rejects if the program fails. */
function run(program: string, args: readonly string[]): Promise<readonly LogLine[]> {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  let out = '';
  let err = '';
  child.stdout.on('data', (chunk: Buffer) => (out += String(chunk)));
  child.stderr.on('data', (chunk: Buffer) => (err += String(chunk)));
  const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
  return new Promise((done, failed) => {
    child.once('error', failed);
    child.once('close', (code, signal) => {
      clearTimeout(timer);
      if (code !== 0) return failed(new Error(`${program} exited with ${code ?? signal}:\n${out}\n${err}`));
      const lines = out.split('\n').filter((line) => line.startsWith('{'));
      done(lines.map((line) => JSON.parse(line) as LogLine));
    });
  });
}

const states = (output: readonly LogLine[]): readonly unknown[] => output.filter(({ what }) => what === 'update').map(({ state }) => state);

function get(path: string, method = 'GET', body = ''): Promise<{ status: number; text: string }> {
  return new Promise((done, failed) => {
    const headers = body === '' ? {} : { 'content-type': 'application/x-www-form-urlencoded', 'content-length': String(body.length) };
    const outgoing = request(`${cluster.url}${path}`, { method, headers, agent: false }, (response: IncomingMessage) => {
      let text = '';
      response.on('data', (chunk: Buffer) => (text += String(chunk)));
      response.on('end', () => done({ status: response.statusCode ?? 0, text }));
    });
    outgoing.on('error', failed);
    outgoing.end(body);
  });
}

const npm = installFixture('mesos-framework');
test("npm's mesos-framework subscribes, launches and kills a task, and tears down its framework", async () => {
  const logs = mkdtempSync(join(tmpdir(), 'regent-mesos-framework-'));
  try {
    const { hostname, port } = new URL(cluster.url);
    const program = join(fixtures, 'mesos-framework/program.cjs');
    const output = await run(process.execPath, [program, npm.folder, logs, hostname, port, image, network]);
    assert.deepEqual(
      output.filter(({ what }) => what === 'error'),
      [],
    );
    for (const what of ['subscribed', 'heartbeat', 'offer', 'torn down'])
      assert.ok(
        output.some((line) => line.what === what),
        `${what}: ${JSON.stringify(output)}`,
      );
    assert.deepEqual(states(output), ['TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLED']);
  } finally {
    rmSync(logs, { recursive: true, force: true });
  }
});

const pypi = installPythonFixture('pymesos');
test("PyPI's pymesos launches and kills a task and tears down its framework, and its operator client sees the events", async () => {
  const { folder, python } = pypi;
  const output = await run(python, [join(fixtures, 'pymesos/program.py'), folder, new URL(cluster.url).host, image, network]);
  assert.deepEqual(
    output.filter(({ what }) => what === 'error'),
    [],
  );
  assert.deepEqual(
    output.find(({ what }) => what === 'operator: asked'),
    { what: 'operator: asked', version: '1.12.0', healthy: true, agents: 1, roles: ['*'] },
  );
  assert.deepEqual(states(output), ['TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLED']);
  for (const what of ['subscribed', 'offer', 'operator: framework added', 'operator: task added', 'operator: framework removed'])
    assert.ok(
      output.some((line) => line.what === what),
      `${what}: ${JSON.stringify(output)}`,
    );
});

test('each record of a stream is one HTTP chunk, because some clients rely on that', async () => {
  const post = async (path: string, call: unknown, records: number): Promise<readonly string[]> => {
    const body = JSON.stringify(call);
    const { hostname, port } = new URL(cluster.url);
    const socket = connect(Number(port), hostname);
    let text = '';
    const chunks = (): readonly string[] => {
      const found: string[] = [];
      let at = text.indexOf('\r\n\r\n') + 4;
      while (at > 3) {
        const end = text.indexOf('\r\n', at);
        const length = end < 0 ? Number.NaN : Number.parseInt(text.slice(at, end), 16);
        if (Number.isNaN(length) || text.length < end + 4 + length) break;
        found.push(text.slice(end + 2, end + 2 + length));
        at = end + 4 + length;
      }
      return found;
    };
    return new Promise((done, failed) => {
      socket.on('error', failed);
      socket.on('close', () => failed(new Error(`it was closed after ${text}`)));
      socket.on('data', (data) => {
        text += data.toString('latin1');
        const all = chunks();
        if (all.join('').match(/"type":/g) === null || all.join('').split('"HEARTBEAT"').length < 2) return;
        socket.removeAllListeners('close');
        socket.destroy();
        done(all.slice(0, records));
      });
      socket.write(
        `POST ${path} HTTP/1.1\r\nHost: master\r\nContent-Type: application/json\r\nAccept: application/json\r\n` +
          `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
      );
    });
  };
  const calls = [
    ['/api/v1/scheduler', { type: 'SUBSCRIBE', subscribe: { framework_info: { user: 'root', name: 'chunks' } } }],
    ['/api/v1', { type: 'SUBSCRIBE' }],
  ] as const;
  for (const [path, call] of calls) {
    const [first = '', second = ''] = await post(path, call, 2);
    for (const [chunk, type] of [
      [first, 'SUBSCRIBED'],
      [second, 'HEARTBEAT'],
    ] as const) {
      const [length = '', record = ''] = chunk.split('\n');
      assert.equal(Number(length), Buffer.byteLength(record, 'latin1'), `${path}: ${chunk}`);
      assert.equal((JSON.parse(record) as { type: string }).type, type);
    }
  }
});

test('a path is routed by its longest known prefix, as in libprocess', async () => {
  const id = (text: string): unknown => (JSON.parse(text) as { id?: string }).id;
  const state = id((await get('/state')).text);
  for (const path of ['/state/', '/master/state', '/master/state/', '/state.json', '/state/of/what?x=1'])
    assert.equal(id((await get(path)).text), state, path);
  for (const path of ['/', '/master', '/master/', '/help', '/help/master', '/version/', '/health/', '/flags/'])
    assert.equal((await get(path)).status, 200, path);
  for (const path of ['/nothing', '/stat', '/api', '/states', '/embedded']) assert.equal((await get(path)).status, 404, path);
  const { roles } = JSON.parse((await get('/roles')).text) as { roles: readonly { name: string }[] };
  assert.deepEqual(
    roles.map(({ name }) => name),
    ['*'],
  );
});

test('POST /teardown removes a framework, and rejects a missing or unknown id', async () => {
  const body = JSON.stringify({
    type: 'SUBSCRIBE',
    subscribe: { framework_info: { user: 'root', name: 'teardown', failover_timeout: 300 } },
  });
  const abort = new AbortController();
  const stream = await fetch(`${cluster.url}/api/v1/scheduler`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', accept: 'application/json' },
    body,
    signal: abort.signal,
  });
  const frameworks = async (): Promise<readonly { id: string; name: string }[]> =>
    (JSON.parse((await get('/frameworks')).text) as { frameworks: readonly { id: string; name: string }[] }).frameworks;
  const frameworkId = (await frameworks()).find(({ name }) => name === 'teardown')?.id ?? assert.fail('it did not subscribe');
  assert.equal((await get('/teardown')).status, 405);
  assert.deepEqual(await get('/teardown', 'POST', 'x=1'), {
    status: 400,
    text: "Missing 'frameworkId' query parameter in the request body",
  });
  assert.deepEqual(await get('/teardown', 'POST', 'frameworkId=none'), {
    status: 400,
    text: 'No framework found with specified ID',
  });
  assert.equal((await get('/master/teardown', 'POST', `frameworkId=${frameworkId}`)).status, 200);
  assert.ok(!(await frameworks()).some(({ id }) => id === frameworkId));
  abort.abort();
  await stream.body?.cancel().catch(() => undefined);
});
