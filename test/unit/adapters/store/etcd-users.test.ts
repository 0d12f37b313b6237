/** test/contract/infra-etcd-users.test.ts checks the resulting permissions in a real etcd. */
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { test, type TestContext } from 'node:test';
import { isWrongPassword, setEtcdUsers } from '../../../../src/adapters/store/etcd-users.ts';
import { listening } from '../../../contract/servers.ts';

/** Sets up one user in an etcd that answers every `add` with this error, and returns the calls that it got. */
async function setUp(t: TestContext, error: string, setsPasswords = false): Promise<string> {
  const calls: string[] = [];
  const server = createServer((request, response) => {
    const call = request.resume().url?.replace('/v3/auth/', '') ?? '';
    if (request.method === 'POST') calls.push(call);
    if (call.endsWith('/add')) response.writeHead(400).end(JSON.stringify({ error, message: error, code: 9 }));
    else response.end('{}');
  });
  t.after(() => server.close());
  const user = { name: 'gateway', password: 'secret', permissions: [{ prefix: '/a/', type: 'READ' }] } as const;
  await setEtcdUsers([`http://127.0.0.1:${await listening(server)}`], [user], setsPasswords);
  return calls.join(' ');
}

test('an existing user is granted its permissions again, and gets a new password only on request', async (t) => {
  assert.equal(await setUp(t, 'name already exists'), 'user/add role/add role/grant user/grant enable');
  assert.equal(await setUp(t, 'name already exists', true), 'user/add user/changepw role/add role/grant user/grant enable');
});

test('any other refusal stops the setup, and a wrong password is recognised', async (t) => {
  await assert.rejects(setUp(t, 'permission denied'), (error) => /permission denied/.test(String(error)) && !isWrongPassword(error));
  await assert.rejects(setUp(t, 'invalid user ID or password'), isWrongPassword);
});
