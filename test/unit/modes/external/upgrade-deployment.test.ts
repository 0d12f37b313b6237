// @tags linux
/** `upgrade` against a scripted daemon of a deployment with `run`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { createOutput } from '../../../../src/util/output.ts';
import { planUpgrade } from '../../../../src/modes/external/upgrade.ts';
import { version } from '../../../../src/util/installation.ts';
import { findCluster } from '../../../../src/modes/find-target.ts';
import { startAgents } from '../../../support/mesos-agents.ts';

async function planAgainst(context: TestContext, daemonVersion: string | undefined, image: string, isLocal = false, site = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'regent-upgrade-'));
  const [socket, config] = [join(folder, 'daemon.sock'), join(folder, 'regent.yaml')];
  writeFileSync(config, JSON.stringify({ socket, image, ...site }));
  const changes: unknown[] = [];
  const server = createServer((request, response) => {
    const reply = (body: object): void => void response.end(JSON.stringify(body));
    if (request.method === 'GET')
      return reply({ name: 'site', isLocal, version: daemonVersion, containers: [], decisions: [], electionTimes: {} });
    void json(request).then((change) => {
      changes.push(change);
      reply({ rolloutId: null, from: { image: 'node:old' }, to: change, replace: [], warnings: [] });
    });
  });
  context.after(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  await once(server.listen(socket), 'listening');
  return {
    changes,
    plan: await planUpgrade(await findCluster({ config }), { config }, createOutput({ json: false, quiet: true, redraw: false })),
  };
}

test('with an older daemon, the manual steps are named and no container is replaced', async (context) => {
  const { plan, changes } = await planAgainst(context, '0.8.0', 'node:new');
  assert.match(plan.steps.join('\n'), /restart the daemons.*restart the gateways.*node image/s);
  await assert.rejects(async () => plan.run?.(), { code: 'REGENT_MANUAL_UPGRADE' });
  assert.deepEqual(changes, []);
});

test('a daemon that is older than 0.8.0 must be stopped first', async (context) => {
  for (const older of [undefined, '0.2.10', '0.7.0'])
    await assert.rejects(planAgainst(context, older, 'node:new'), { code: 'REGENT_MANUAL_UPGRADE', next: /regent down/ });
});

test('an agent on which the new daemon could repair nothing is named before any step', async (context) => {
  const { mesos, kinds } = await startAgents(context, { a: 'closed', b: 'open' });
  const plan = (containerizer: string) => planAgainst(context, '0.8.0', 'node:new', false, { mesos, containerizer });
  await assert.rejects(plan('mesos'), { code: 'REGENT_OPEN_AGENTS', message: /agent b requires no login/, next: /--http_credentials/ });
  assert.equal((await plan('docker')).plan.strategy, 'manual');
  Object.assign(kinds, { a: 'silent', b: 'silent' });
  await assert.rejects(plan('mesos'), { code: 'REGENT_OPEN_AGENTS', message: /agents a, b do not respond/ });
  Object.assign(kinds, { b: 'closed' });
  assert.equal((await plan('mesos')).plan.strategy, 'manual');
});

test("without the daemon's settings, the first step is to check the agents", async (context) => {
  assert.match((await planAgainst(context, '0.8.0', 'node:new')).plan.steps[0] ?? '', /--config.*agents/);
});

test("with a current daemon, the file's image is rolled out if it differs", async (context) => {
  assert.equal((await planAgainst(context, version, 'node:old')).plan.strategy, 'none');
  const { plan, changes } = await planAgainst(context, version, 'node:new');
  await plan.run?.();
  assert.deepEqual(changes, [{ image: 'node:new', dryRun: true }, { image: 'node:new' }]);
});

test('a newer daemon is not downgraded', async (context) => {
  await assert.rejects(planAgainst(context, '100.0.0', 'node:new'), { code: 'REGENT_DOWNGRADE' });
});

test('a local cluster is upgraded only on its host', async (context) => {
  await assert.rejects(planAgainst(context, version, 'node:new', true), { code: 'REGENT_USAGE', next: /--name/ });
});
