/** What `verify`, `up` and `upgrade` make of Mesos agents that serve anonymous requests. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readSettings } from '../../../src/domain/settings.ts';
import { controlPlaneOf, forbiddenServices } from '../../../src/host/control-plane.ts';
import { error, ok, skipped, warning, type Finding } from '../../../src/host/checks/result.ts';
import type { LocalAgent, LocalCluster } from '../../../src/modes/local/description.ts';
import { joinMesos } from '../../../src/modes/local/lifecycle/join-mesos.ts';
import { checkStart } from '../../../src/modes/local/lifecycle/check-settings.ts';
import type { Deployment } from '../../../src/modes/servers/deployment.ts';
import { checkSiteAgents } from '../../../src/modes/servers/workstation/site-agents.ts';
import { startAgents } from '../../support/mesos-agents.ts';

test("containers must not reach an agent's port, unless it is known to require a login", async (t) => {
  const { mesos } = await startAgents(t, { a: 'closed', b: 'open', c: 'openForWrites', d: 'silent' });
  const settings = { ...readSettings([]), mesos, infraEtcd: [], containerizer: 'mesos' } as const;
  assert.deepEqual(
    (await forbiddenServices(await controlPlaneOf(settings))).map(({ of }) => of),
    [
      'a Mesos master',
      'the Mesos agent b, which requires no login',
      'the Mesos agent c, which requires no login',
      'the Mesos agent d, which may require no login',
    ],
  );
});

test('a local cluster does not start beside an open agent, whichever containerizer it uses', async (t) => {
  const { mesos, kinds } = await startAgents(t, { a: 'closed', b: 'open' });
  const cluster = {
    name: 'lab',
    runDir: '/nonexistent',
    agents: [{ name: 'a', address: '127.0.0.1' } as LocalAgent],
  } as unknown as LocalCluster;
  for (const containerizer of ['mesos', 'docker'] as const)
    await assert.rejects(joinMesos(cluster, { masters: mesos }, containerizer), { code: 'REGENT_OPEN_AGENTS', next: /rig up --name lab/ });
  for (const kind of ['closed', 'embedded'] as const) {
    kinds['b'] = kind;
    assert.equal(await joinMesos(cluster, { masters: mesos }, 'docker'), 'docker');
  }
});

test('the upgrade of a local cluster is refused beside an open agent', async (t) => {
  const { mesos } = await startAgents(t, { a: 'closed', b: 'open' });
  await assert.rejects(checkStart({ ...readSettings([]), mesos }), { code: 'REGENT_OPEN_AGENTS', message: /agent b /, next: /rig up/ });
});

test("the upgrade of servers is refused if the installed version finds an open agent of the site's", async () => {
  const warnings: string[] = [];
  const check = (findings: readonly Finding[] | Error, version = '0.8.0', kind = 'external'): Promise<void> =>
    checkSiteAgents(
      { version, mesos: { kind } as Deployment['mesos'] },
      { version: '0.9.0' },
      () => (findings instanceof Error ? Promise.reject(findings) : Promise.resolve(findings)),
      (message) => warnings.push(message),
    );
  for (const level of [warning, error])
    await assert.rejects(check([{ id: 'agent-api', ...level('host2: open', '') }]), { code: 'REGENT_OPEN_AGENTS', message: /host2/ });
  await check([{ id: 'agent-flags', ...ok('') }]);
  await check(new Error('not asked'), '0.9.0');
  await check(new Error('not asked'), '0.8.0', 'installed');
  assert.equal(warnings.length, 0);
  await check([{ id: 'agent-flags', ...skipped('host3 is down', '') }]);
  await check(new Error('no SSH'));
  assert.match(warnings.join('\n'), /^not checked.*host3 is down\nnot checked.*no SSH$/);
});
