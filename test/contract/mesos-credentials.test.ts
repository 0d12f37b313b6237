/** With a credentials file, the embedded master authenticates frameworks, operators and agents. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { readMesosAccess } from '../../src/adapters/mesos/access.ts';
import { frameworkTasks } from '../../src/adapters/mesos/operator.ts';
import { pongPath, registerPath, reportPath } from '../../src/stand-ins/mesos/agent-protocol.ts';
import { readAuthHeaders } from '../../src/stand-ins/mesos/credentials.ts';
import { createMesosCredentials } from '../../src/modes/local/control-plane/mesos-credentials.ts';
import { start, type Program } from './servers.ts';
import { freePort } from '../support/free-ports.ts';
import { until } from '../support/deadline.ts';
import { ci } from '../support/tags.ts';

describe('a master with credentials', () => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-credentials-'));
  const credentials = createMesosCredentials(folder);
  let url: string;
  let master: Program;
  before(async () => {
    const port = await freePort();
    url = `http://127.0.0.1:${port}`;
    const program = join(import.meta.dirname, '../../src/stand-ins/mesos/master.ts');
    const flags = ['--ip', '127.0.0.1', '--port', String(port), '--work-dir', join(folder, 'master'), '--credentials', credentials.all];
    master = start(process.execPath, [program, ...flags, '--agent-principal', 'agent']);
    await until('the master answers', () =>
      fetch(`${url}/health`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
  });
  after(async () => {
    master.child.kill();
    await master.ended;
    rmSync(folder, { recursive: true });
  });

  test('accepts the configured principal and secret, and no other', async () => {
    const { principal: mesosPrincipal, secretFile: mesosSecretFile } = credentials;
    const access = readMesosAccess({ mesos: url, mesosPrincipal, mesosSecretFile, mesosCa: undefined });
    assert.deepEqual(await frameworkTasks(access, 'regent'), []);
    await assert.rejects(frameworkTasks({ ...access, secret: 'guessed' }, 'regent'), /401/);
    await assert.rejects(frameworkTasks({ masters: url }, 'regent'), /401/);
  });

  test('rejects unauthenticated requests that change or reveal state', async () => {
    const paths = [
      '/api/v1',
      '/api/v1/scheduler',
      '/teardown',
      '/state',
      '/master/state.json',
      '/flags',
      registerPath,
      reportPath,
      pongPath,
    ];
    for (const path of paths) {
      const answer = await fetch(`${url}${path}`, { method: 'POST', body: '{}' });
      assert.equal(answer.status, 401, path);
      assert.match(answer.headers.get('www-authenticate') ?? '', /^Basic realm=/);
    }
  });

  test("accepts an agent's credential", async () => {
    const answer = await fetch(`${url}${pongPath}`, {
      method: 'POST',
      body: '{"agentId":"a"}',
      headers: readAuthHeaders(credentials.agent),
    });
    assert.equal(answer.status, 202);
  });

  test("refuses the agents' principal everywhere else", ci, async () => {
    for (const path of ['/api/v1', '/api/v1/scheduler', '/teardown', '/master/state.json', '/flags']) {
      const answer = await fetch(`${url}${path}`, { method: 'POST', body: '{}', headers: readAuthHeaders(credentials.agent) });
      assert.equal(answer.status, 403, path);
    }
  });
});
