/** Scheduled maintenance: the events that the embedded master sends, and when the daemon's statecharts are notified. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toSubscriptionEvents } from '../../../../src/adapters/mesos/events.ts';
import { deferInverseOffers } from '../../../../src/adapters/mesos/maintenance.ts';
import { Master } from '../../../../src/stand-ins/mesos/master/master.ts';
import type { Message } from '../../../../src/protocols/mesos/codec.ts';
import type { InverseOffer, SchedulerEvent } from '../../../../src/protocols/mesos/generated/messages.ts';

const minutesMs = 60_000;
const startingIn = (ms: number): { start: { nanoseconds: string } } => ({ start: { nanoseconds: `${Math.round(Date.now() + ms)}000000` } });

test(
  'scheduling maintenance sends inverse offers for agents with tasks, adds unavailability to offers and reports the response',
  { timeout: 10_000 },
  async () => {
    const master = new Master({
      ip: '127.0.0.1',
      port: 5050,
      allocationIntervalMs: 10,
      agentLostAfterMs: 60_000,
      saveAgents: () => undefined,
    });
    const events: Message[] = [];
    const framework = { user: 'root', name: 'f', id: { value: 'f' } };
    const subscribed = master.frameworks.subscribe(framework, [], {
      streamId: 's',
      send: (event) => void events.push(event),
      end: () => undefined,
    });
    assert.ok(subscribed !== null);
    const alive = setInterval(() => undefined, 1_000);
    const next = async (type: string): Promise<Message> => {
      for (;;) {
        const k = events.findIndex((event) => event['type'] === type);
        if (k >= 0) return events.splice(k, 1)[0] ?? {};
        await new Promise((resolve) => setImmediate(resolve));
      }
    };
    const agent = (hostname: string, ip: string, taskIds: readonly string[]): string => {
      const tasks = taskIds.map((id) => ({
        framework,
        task: { name: id, task_id: { value: id }, resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 1 } }] },
        state: 'TASK_RUNNING',
        statuses: [],
      }));
      const resources = [{ name: 'cpus', type: 'SCALAR' as const, scalar: { value: 4 } }];
      return master.agents.register({ agentId: '', hostname, ip, port: 5051, attributes: {}, resources, tasks }, () => undefined);
    };
    const used = agent('agent1', '10.0.0.1', ['t']);
    agent('agent2', '10.0.0.2', []);
    const unavailability = startingIn(minutesMs);
    const machines = [{ hostname: 'agent1', ip: '10.0.0.1' }, { hostname: 'agent2' }];
    assert.match(master.scheduleMaintenance({ windows: [{ machine_ids: [{}], unavailability }] }) ?? '', /neither a hostname nor an ip/);
    const twice = { windows: [{ machine_ids: [machines[1], machines[1]], unavailability }] };
    assert.match(master.scheduleMaintenance(twice) ?? '', /'agent2' appears more than once/);
    events.length = 0;
    assert.equal(master.scheduleMaintenance({ windows: [{ machine_ids: machines, unavailability }] }), null);

    const asked = ((await next('INVERSE_OFFERS'))['inverse_offers'] as { inverse_offers: Message[] }).inverse_offers;
    assert.deepEqual(
      asked.map(({ agent_id, unavailability: when }) => [agent_id, when]),
      [[{ value: used }, unavailability]],
    );
    const offered = ((await next('OFFERS'))['offers'] as { offers: Message[] }).offers;
    assert.deepEqual(
      offered.map((offer) => offer['unavailability']),
      [unavailability, unavailability],
    );
    const [told] = toSubscriptionEvents({ type: 'OFFERS', offers: { offers: offered } } as unknown as SchedulerEvent);
    assert.ok(told?.type === 'mesos.offers' && told.offers.every(({ isLeaving }) => isLeaving === true));

    const answers = (): unknown =>
      (master.maintenance.status()['draining_machines'] as Message[]).map(({ statuses }) =>
        (statuses as Message[]).map(({ status }) => status),
      );
    assert.deepEqual(answers(), [['UNKNOWN'], []]);
    master.frameworks.call(subscribed, {
      type: 'ACCEPT_INVERSE_OFFERS',
      accept_inverse_offers: { inverse_offer_ids: [asked[0]?.['id']], filters: { refuse_seconds: 0 } },
    });
    assert.deepEqual(answers(), [['ACCEPT'], []]);

    // The task is still running, so the master sends another inverse offer. Clearing the schedule rescinds it.
    const again = ((await next('INVERSE_OFFERS'))['inverse_offers'] as { inverse_offers: Message[] }).inverse_offers[0]?.['id'];
    assert.equal(master.scheduleMaintenance({ windows: [] }), null);
    assert.deepEqual((await next('RESCIND_INVERSE_OFFER'))['rescind_inverse_offer'], { inverse_offer_id: again });
    events.length = 0;
    master.scheduleMaintenance({});
    const plain = ((await next('OFFERS'))['offers'] as { offers: Message[] }).offers;
    assert.ok(plain.every((offer) => offer['unavailability'] === undefined));
    clearInterval(alive);
  },
);

test('an inverse offer is deferred until ten minutes before the maintenance and dropped if it is rescinded earlier', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'], now: 1_800_000_000_000 });
  const announced: string[] = [];
  const started: string[] = [];
  const announcer = deferInverseOffers(({ id }, hasStarted) => (hasStarted ? started : announced).push(id.value));
  const offer = (id: string, inMs: number): InverseOffer =>
    ({
      id: { value: id },
      framework_id: { value: 'f' },
      agent_id: { value: 'a' },
      unavailability: startingIn(inMs),
    }) as unknown as InverseOffer;
  const hear = (event: object): void => announcer.hear(event as SchedulerEvent);
  const offers = [
    offer('now', 5 * minutesMs),
    offer('later', 40 * minutesMs),
    offer('off', 40 * minutesMs),
    offer('month', 45 * 24 * 60 * minutesMs),
  ];
  hear({ type: 'INVERSE_OFFERS', inverse_offers: { inverse_offers: offers } });
  assert.deepEqual([announced, started], [['now'], []]);
  hear({ type: 'RESCIND_INVERSE_OFFER', rescind_inverse_offer: { inverse_offer_id: { value: 'off' } } });
  t.mock.timers.tick(29 * minutesMs);
  assert.deepEqual(announced, ['now']);
  t.mock.timers.tick(2 * minutesMs);
  assert.deepEqual([announced, started], [['now', 'later'], ['now']]);
  t.mock.timers.tick(9 * minutesMs);
  assert.deepEqual(started, ['now', 'later']);
  // 45 days exceeds the maximum delay of `setTimeout`.
  for (let day = 0; day < 44; day += 1) t.mock.timers.tick(24 * 60 * minutesMs);
  assert.deepEqual(announced, ['now', 'later']);
  t.mock.timers.tick(24 * 60 * minutesMs);
  assert.deepEqual(announced, ['now', 'later', 'month']);
  hear({ type: 'INVERSE_OFFERS', inverse_offers: { inverse_offers: [offer('gone', 40 * minutesMs)] } });
  announcer.forget();
  t.mock.timers.tick(60 * minutesMs);
  assert.equal(announced.length, 3);
});
