/** How the embedded master handles an unresponsive agent whose connection stays open, as in a network partition. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Registration, ToAgent } from '../../../../src/stand-ins/mesos/agent-protocol.ts';
import { Master } from '../../../../src/stand-ins/mesos/master/master.ts';
import type { Message } from '../../../../src/protocols/mesos/codec.ts';

const registration: Registration = {
  agentId: '',
  hostname: 'agent1',
  ip: '127.0.0.1',
  port: 5051,
  attributes: {},
  tasks: [],
  resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 4 } }],
};

function makeMaster(): { readonly master: Master; readonly events: Message[]; readonly next: (type: string) => Promise<Message> } {
  const master = new Master({ ip: '127.0.0.1', port: 5050, allocationIntervalMs: 20, agentLostAfterMs: 100, saveAgents: () => undefined });
  const events: Message[] = [];
  let wake = (): void => undefined;
  master.frameworks.subscribe({ user: 'root', name: 'f', id: { value: 'f' }, capabilities: [{ type: 'PARTITION_AWARE' }] }, [], {
    streamId: 's',
    send: (event) => {
      events.push(event);
      wake();
    },
    end: () => undefined,
  });
  const next = async (type: string): Promise<Message> => {
    // The master's timers are unreferenced, so this interval keeps the event loop alive.
    const alive = setInterval(() => undefined, 1_000);
    for (;;) {
      const found = events.find((event) => event['type'] === type);
      if (found !== undefined) {
        clearInterval(alive);
        return found;
      }
      await new Promise<void>((resolve) => (wake = resolve));
    }
  };
  return { master, events, next };
}

test('an unresponsive agent is marked lost, its offers are rescinded and the framework is notified', { timeout: 10_000 }, async () => {
  const { master, events, next } = makeMaster();
  let isHungUp = false;
  const id = master.agents.register(
    registration,
    () => undefined,
    () => (isHungUp = true),
  );
  const failure = await next('FAILURE');
  assert.deepEqual(failure, { type: 'FAILURE', failure: { agent_id: { value: id } } });
  assert.deepEqual(
    events.filter(({ type }) => type !== 'SUBSCRIBED' && type !== 'HEARTBEAT').map(({ type }) => type),
    ['OFFERS', 'RESCIND', 'FAILURE'],
  );
  assert.ok(isHungUp, 'it would not know that it has to register again');
});

test('a master whose event loop stalled does not mark agents lost', { timeout: 10_000 }, async () => {
  const { master, events } = makeMaster();
  let pings = 0;
  const { promise: again, resolve } = Promise.withResolvers<void>();
  const id = master.agents.register(registration, (message) => {
    if (message.type !== 'ping') return;
    // Reply after the expired timers have run, as a reply from the network would.
    setImmediate(() => master.agents.heard(id));
    if ((pings += 1) === 10) resolve();
  });
  const alive = setInterval(() => undefined, 1_000);
  for (const untilMs = performance.now() + 300; performance.now() < untilMs;);
  await again;
  clearInterval(alive);
  assert.ok(events.every(({ type }) => type !== 'FAILURE'));
});

test('a responsive agent stays registered, and a lost agent is reachable after it reregisters', { timeout: 10_000 }, async () => {
  const { master, events, next } = makeMaster();
  const pings: ToAgent[] = [];
  const { promise: answeredLongEnough, resolve } = Promise.withResolvers<void>();
  const id = master.agents.register(registration, (message) => {
    if (message.type !== 'ping') return;
    master.agents.heard(id);
    pings.push(message);
    if (pings.length === 20) resolve();
  });
  const alive = setInterval(() => undefined, 1_000);
  await answeredLongEnough;
  clearInterval(alive);
  assert.ok(events.every(({ type }) => type !== 'FAILURE'));
  master.agents.register({ ...registration, agentId: id }, () => undefined);
  await next('FAILURE');
  assert.equal(master.records.agents.get(id)?.isUnreachable, true);
  master.agents.register({ ...registration, agentId: id }, () => master.agents.heard(id));
  assert.equal(master.records.agents.get(id)?.isUnreachable, false);
});
