import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../../src/adapters/ssh/connection.ts';
import { acrossReload, connectToSshd } from '../../../../src/adapters/ssh/reload.ts';
import { freePort } from '../../../support/free-ports.ts';
import { keyPair, ScriptedServer } from './scripted-server.ts';

const login = { host: '127.0.0.1', username: 'root', privateKeys: [keyPair.privateKey], fingerprint: null };

test('a refused login is repeated until sshd listens again', async (t) => {
  const { port } = await ScriptedServer.start(t);
  const closedPorts = [await freePort()];
  const connection = await acrossReload(() => connect({ ...login, port: closedPorts.pop() ?? port }));
  assert.equal(connection.isOpen, true);
});

test('a wrong host key is not tried again', async (t) => {
  const { port, sockets } = await ScriptedServer.start(t);
  const opened = acrossReload(() => connect({ ...login, port, fingerprint: 'SHA256:other' }));
  await assert.rejects(opened, { code: 'REGENT_HOST_KEY_CHANGED' });
  assert.equal(sockets.length, 1);
});

test('an sshd that stays away is reported with its container', async () => {
  await assert.rejects(connectToSshd('127.0.0.1', 'lab-0', await freePort()), /cannot connect to lab-0: .*ECONNREFUSED/);
});
