// @tags linux
/** API version negotiation with engines of several versions. Docker 29 requires it. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, test } from 'node:test';
import { createDockerEngine } from '../../../../src/adapters/docker/engine.ts';
import { createDocker } from '../../../../src/stand-ins/mesos/agent/docker.ts';

const folder = mkdtempSync(join(tmpdir(), 'regent-docker-'));
const socket = join(folder, 'docker.sock');
let running: Server | null = null;
afterEach(async () => {
  await stop();
  rmSync(socket, { force: true });
});

const stop = (): Promise<void> =>
  new Promise((done) => {
    if (running === null) return done();
    running.closeAllConnections();
    running.close(() => done());
    running = null;
  });

const numberOf = (version: string): number => Number(version.split('.')[1]);

/** A fake engine that supports a range of API versions, and rejects others with Docker's messages. Returns the versions requested. */
async function engine(oldest: string, newest: string): Promise<string[]> {
  const requested: string[] = [];
  const server = createServer((request, response) => {
    const url = request.url ?? '';
    const respond = (status: number, body: unknown): void => {
      response.writeHead(status, { 'content-type': 'application/json' });
      response.end(JSON.stringify(body));
    };
    if (url === '/version') return respond(200, { ApiVersion: newest, MinAPIVersion: oldest });
    const [, version = '', rest = ''] = /^\/v([\d.]+)(.*)$/.exec(url) ?? [];
    requested.push(version);
    if (numberOf(version) < numberOf(oldest))
      return respond(400, {
        message:
          `client version ${version} is too old. Minimum supported API version is ${oldest}, ` +
          'please upgrade your client to a newer version',
      });
    if (numberOf(version) > numberOf(newest))
      return respond(400, { message: `client version ${version} is too new. Maximum supported API version is ${newest}` });
    respond(200, rest.startsWith('/containers/json') ? [] : {});
  });
  await new Promise<void>((done) => void server.listen(socket, done));
  running = server;
  return requested;
}

const clients = {
  "the daemon's": () => {
    const docker = createDockerEngine(`unix://${socket}`);
    return () => docker.list();
  },
  "the embedded agent's": () => {
    const docker = createDocker(`unix://${socket}`);
    return () => docker.withLabel('x');
  },
};

for (const [whose, make] of Object.entries(clients)) {
  test(`${whose} client uses 1.41 with Debian's engine, and 1.44 with Docker 29, which refuses 1.41`, async () => {
    const old = await engine('1.12', '1.41');
    assert.deepEqual(await make()(), []);
    assert.deepEqual(old, ['1.41']);
    await stop();
    const docker29 = await engine('1.44', '1.52');
    assert.deepEqual(await make()(), []);
    assert.deepEqual(docker29, ['1.44']);
  });

  test(`${whose} client renegotiates after the engine is replaced`, async () => {
    await engine('1.12', '1.41');
    const list = make();
    await list();
    await stop();
    const requested = await engine('1.44', '1.52');
    assert.deepEqual(await list(), []);
    assert.deepEqual(requested, ['1.41', '1.44']);
  });

  test(`${whose} client names the version of an engine that is too old`, async () => {
    await engine('1.12', '1.40');
    await assert.rejects(make()(), /it offers the API up to version 1\.40, and version 1\.41 is needed/);
  });
}
