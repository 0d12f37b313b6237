// @tags linux
/** The defaults of dockerode that Regent overrides. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { createDockerEngine } from '../../../../src/adapters/docker/engine.ts';
import { createDocker, type Exit } from '../../../../src/stand-ins/mesos/agent/docker.ts';

async function started(t: TestContext, server: Server): Promise<Server> {
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return server;
}

async function engine(t: TestContext, respond: RequestListener): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'regent-docker-'));
  const server = createServer((request, response) =>
    request.url === '/version' ? response.end('{"ApiVersion":"1.41"}') : respond(request, response),
  );
  await started(t, server.listen(join(folder, 'socket')));
  t.after(() => rmSync(folder, { recursive: true }));
  return `unix://${folder}/socket`;
}

async function otherEngine(t: TestContext): Promise<string> {
  const server = await started(t, createServer((_, response) => response.end('[{"Id":"other"}]')).listen(0, '127.0.0.1'));
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('DOCKER_HOST does not override the socket, and stays set', async (t) => {
  const docker = createDocker(await engine(t, (_, response) => response.end('[{"Id":"own"}]')));
  t.after(() => delete process.env['DOCKER_HOST']);
  for (const host of [`tcp://${await otherEngine(t)}`, 'not a URL']) {
    process.env['DOCKER_HOST'] = host;
    assert.deepEqual(await docker.withLabel('x'), ['own']);
    assert.equal(process.env['DOCKER_HOST'], host);
  }
});

test('a redirect is not followed', async (t) => {
  const location = `http://${await otherEngine(t)}/`;
  const docker = createDocker(await engine(t, (_, response) => response.writeHead(301, { location }).end()));
  await assert.rejects(docker.withLabel('x'), /redirects/);
});

/** Waits for a container that has the given state, and whose events `send` writes. */
async function waitFor(t: TestContext, State: object, send: RequestListener): Promise<Exit> {
  const respond: RequestListener = (request, response) =>
    request.url?.includes('/events') === true ? send(request, response) : response.end(JSON.stringify({ State }));
  return createDocker(await engine(t, respond)).wait('c');
}

const eventOf = (Action: string, time: number): string => `${JSON.stringify({ Action, time, Actor: { Attributes: { exitCode: '3' } } })}\n`;

test('waiting for a container fails if the engine stops after the headers', async (t) => {
  await assert.rejects(
    waitFor(t, { Running: true }, (_, response) => response.write(eventOf('oom', 1), () => response.destroy())),
    /connection closed|aborted/,
  );
  await assert.rejects(
    waitFor(t, { Running: true }, (_, response) => response.end()),
    /no exit code/,
  );
});

test('an exit is reported with its event, which ends the subscription, and only a recent OOM kill explains it', async (t) => {
  for (const [oomTime, isOutOfMemory] of [
    [98, true],
    [10, false],
  ] as const) {
    const closed = Promise.withResolvers<void>();
    const exit = await waitFor(t, { Running: true }, (_, response) =>
      response.on('close', closed.resolve).write(eventOf('oom', oomTime) + eventOf('die', 100)),
    );
    assert.deepEqual(exit, { code: 3, isOutOfMemory });
    await closed.promise;
  }
});

test('a container whose exit is no longer among the events has the exit code of its state', async (t) => {
  const exit = await waitFor(t, { Running: false, ExitCode: 7 }, ({ url = '' }, response) => url.includes('until=') && response.end());
  assert.deepEqual(exit, { code: 7, isOutOfMemory: false });
});

test("a container's environment is sent only in the body", async (t) => {
  const host = await engine(t, (request, response) => {
    void json(request).then((body) => response.end(JSON.stringify({ Id: [request.url, body] })));
  });
  assert.deepEqual(await createDocker(host).create('c', { Env: ['A=1'] }), ['/v1.41/containers/create?name=c', { Env: ['A=1'] }]);
});

test("stopping a stopped container succeeds, and an error keeps Docker's status and message", async (t) => {
  await createDocker(await engine(t, (_, response) => response.writeHead(304).end())).stop('c', 1);
  const missing = await engine(t, (_, response) => response.writeHead(404).end('{"message":"No such container"}'));
  await assert.rejects(createDocker(missing).stop('c', 1), { status: 404, message: 'No such container' });
});

test('the whole output of a command is read when closing the connection ends it', async (t) => {
  const stdout = 'x'.repeat(2 ** 20);
  const host = await engine(t, (request, response) => {
    if (request.headers.upgrade !== undefined) return void response.writeHead(500).end();
    if (request.url?.endsWith('/start') !== true) return void response.end('{"Id":"e","ExitCode":7}');
    request.socket.end(`HTTP/1.1 200 OK\r\n\r\n\x01\0\0\0\0\x10\0\0${stdout}`);
  });
  assert.deepEqual(await createDockerEngine(host).exec('c', ['true']), { exitCode: 7, stdout, stderr: '' });
});

test('neither gRPC nor SSH is loaded', async (t) => {
  await createDocker(await engine(t, (_, response) => response.end('[]'))).withLabel('x');
  const modules = Object.keys(createRequire(import.meta.url).cache).join('\n');
  assert.match(modules, /\/dockerode\//);
  assert.doesNotMatch(modules, /\/(@grpc|ssh2)\//);
});
