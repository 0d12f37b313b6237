import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { Agent, Client, MockAgent, setGlobalDispatcher } from 'undici';
import { tokenCommands } from '../../../../src/adapters/ssh/jupyter-token.ts';
import { stretchAdapterTimeouts } from '../../../../src/adapters/timeouts.ts';
import { listening } from '../../../contract/servers.ts';
import { node, scriptedPool, signal } from './scripted-pool.ts';

/** @param statuses the HTTP statuses of successive requests with the token; later requests fail */
function tokens(reply: string | null, statuses: readonly number[], isActive = true) {
  const agent = new MockAgent();
  agent.disableNetConnect();
  setGlobalDispatcher(agent);
  for (const status of statuses)
    agent
      .get(`http://${node.address}:8888`)
      .intercept({ path: '/api/me', headers: { authorization: 'token new' } })
      .reply(status);
  const { pool, credentials, calls } = scriptedPool({ 'ask reload': [reply] });
  return { calls, ...tokenCommands(pool, credentials, { jupyterToken: 'new', cookieSecret: '', isActive: () => isActive }) };
}

test('a token is applied if Jupyter reloads it, accepts it, or is not running', async () => {
  for (const create of [() => tokens('reloaded', [403]), () => tokens(null, [200]), () => tokens(null, [])]) {
    const shell = create();
    await shell.applyToken(node, 'key', signal);
    assert.deepEqual(shell.calls, ['pin key', 'reinstall', 'ask reload']);
  }
  await assert.rejects(tokens(null, [403]).applyToken(node, 'key', signal), /did not load the token/);
  await assert.rejects(tokens('', [200]).applyToken(node, 'key', signal), /did not load the token/);
});

test('a login check corrects a wrong token, unless the daemon is deposed', async () => {
  for (const [statuses, isActive, status, installs] of [
    [[200], true, 200, false],
    [[], true, null, false],
    [[403, 200], true, 200, true],
    [[403, 200], false, 403, false],
  ] as const) {
    const { checkLogin, calls } = tokens('reloaded', statuses, isActive);
    assert.deepEqual([await checkLogin(node, signal), calls.includes('reinstall')], [status, installs]);
  }
});

test('login checks share one connection, even if the response is large', async (t) => {
  let connections = 0;
  const jupyter = createServer((_, response) => response.end('x'.repeat(120_000))).on('connection', () => (connections += 1));
  const port = await listening(jupyter);
  t.after(() => jupyter.close().closeAllConnections());
  const { checkLogin } = tokens(null, []);
  setGlobalDispatcher(new Agent({ factory: () => new Client(`http://127.0.0.1:${port}`) }));
  assert.deepEqual([await checkLogin(node, signal), await checkLogin(node, signal), connections], [200, 200, 1]);
});

test("a login check's timeout follows the host's load", async (t) => {
  const agent = new MockAgent();
  agent.disableNetConnect();
  setGlobalDispatcher(agent);
  agent.get(`http://${node.address}:8888`).intercept({ path: '/api/me' }).reply(200).delay(300).times(2);
  const { pool, credentials } = scriptedPool({});
  const check = (timeoutMs: number): Promise<number | null> => {
    stretchAdapterTimeouts(() => timeoutMs);
    return tokenCommands(pool, credentials, { jupyterToken: 'new', cookieSecret: '' }).checkLogin(node, signal);
  };
  t.after(() => stretchAdapterTimeouts(undefined));
  assert.deepEqual([await check(1), await check(60_000)], [null, 200]);
});
