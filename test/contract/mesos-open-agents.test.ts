// @tags ci
/** The daemon's scheduler on a Mesos whose agents may require no login. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { screenOffers } from '../../src/adapters/mesos/screen-offers.ts';
import { createMesosScheduler } from '../../src/adapters/mesos/scheduler.ts';
import { openScheduler } from '../../src/daemon/adapters.ts';
import { daemonSettings } from '../../src/daemon/settings.ts';
import type { SubscriptionEvent } from '../../src/domain/mesos/observations.ts';
import { readSettings } from '../../src/domain/settings.ts';
import type { MesosScheduler } from '../../src/ports/mesos.ts';
import { requireSafeAgent } from '../../src/host/open-agents.ts';
import { until } from '../support/deadline.ts';
import { startAgents, type AgentKind } from '../support/mesos-agents.ts';
import { EventLog } from './mesos-client/event-log.ts';
import { FakeMaster } from './mesos-client/fake-master.ts';

async function subscribe(t: TestContext, fake: FakeMaster, scheduler: MesosScheduler) {
  t.after(() => Promise.all([scheduler.close(), fake.stop()]));
  const log = new EventLog<SubscriptionEvent>();
  const subscription = scheduler.subscribe({ frameworkId: null }, log.listener);
  await fake.waitForCalls('SUBSCRIBE');
  fake.subscribed();
  const batches = () => log.entries.flatMap((event) => (event.type === 'mesos.offers' ? [event.offers] : []));
  const offer = (...agents: readonly string[]): void => {
    const offers = agents.map((value) => ({ id: { value }, framework_id: { value: 'F-1' }, agent_id: { value }, hostname: value }));
    fake.send({ type: 'OFFERS', offers: { offers } });
  };
  return { log, subscription, batches, offer };
}

/** The master also stands in for the infra etcd, and refuses its requests, so Calico's policies are unreadable. */
async function siteWith(t: TestContext, kinds: Record<string, AgentKind>, containerizer: 'mesos' | 'docker' = 'mesos') {
  const agents = await startAgents(t, kinds);
  const fake = await new FakeMaster().start();
  const master = { status: 200 };
  fake.serve = (path, response) =>
    path !== '/api/v1/scheduler' &&
    Boolean(response.writeHead(path === '/api/v1' ? master.status : 403).end(JSON.stringify(agents.response)));
  const site = { mesos: fake.url, infraEtcd: [fake.url], keyFile: '', network: 'calico', image: 'node', containerizer };
  const settings = daemonSettings({ ...readSettings([]), ...site });
  const { batches, offer } = await subscribe(t, fake, openScheduler(settings));
  const obstacles = async (...offered: readonly string[]): Promise<readonly (string | undefined)[]> => {
    const before = batches().length;
    offer(...offered);
    return (await until('the offers arrive', () => batches()[before] ?? null)).map(({ obstacle }) => obstacle?.split(/[,:]/)[0]);
  };
  return { settings, master, obstacles };
}

test('no offer is usable while a container could reach an open agent, and no rollout starts', async (t) => {
  const kinds: Record<string, AgentKind> = { a: 'closed', b: 'closed' };
  const { settings, obstacles } = await siteWith(t, kinds);
  for (const kind of ['open', 'openForWrites'] as const) {
    kinds['b'] = kind;
    assert.deepEqual(await obstacles('a', 'b'), Array(2).fill('the Mesos agent b requires no login'));
    await assert.rejects(requireSafeAgent(settings), { code: 'REGENT_OPEN_AGENTS', message: /agent b requires no login/ });
  }
  kinds['b'] = 'closed';
  assert.deepEqual(await obstacles('a', 'b'), [undefined, undefined]);
  await requireSafeAgent(settings);
});

test('an agent that cannot be checked gets no container, and does not block the others', async (t) => {
  const { settings, master, obstacles } = await siteWith(t, { a: 'closed', b: 'silent' });
  assert.deepEqual(await obstacles('a', 'b', 'c'), [undefined, 'the Mesos agent b does not respond', 'Mesos does not list the agent c']);
  await requireSafeAgent(settings);
  master.status = 403;
  assert.deepEqual(await obstacles('a'), ['the agents cannot be checked']);
});

test('the Docker containerizer needs no port of an agent, so its offers are not screened', async (t) => {
  assert.deepEqual(await (await siteWith(t, { a: 'open' }, 'docker')).obstacles('a'), [undefined]);
});

test('an offer that is rescinded during the check never arrives, nor does one of a closed subscription', async (t) => {
  const fake = await new FakeMaster().start();
  const checks: (() => void)[] = [];
  const usable = new Map(['a', 'b', 'c'].map((agent) => [agent, null]));
  const scheduler = screenOffers(
    createMesosScheduler({ masters: fake.url, framework: { user: 'root', name: 'test' } }),
    () => new Promise((resolve) => checks.push(() => resolve(usable))),
  );
  const { log, subscription, batches, offer } = await subscribe(t, fake, scheduler);
  offer('a', 'b');
  offer('c');
  fake.send({ type: 'RESCIND', rescind: { offer_id: { value: 'a' } } });
  await log.waitFor('mesos.rescind');
  checks[0]?.();
  await log.waitFor('mesos.offers');
  subscription.close();
  checks[1]?.();
  await new Promise(setImmediate);
  assert.deepEqual(
    batches().map((offers) => offers.map(({ offerId }) => offerId)),
    [['b']],
  );
});
