/** The status updates that the embedded agent sends and resends for a task. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { calls, createMesosClient, keepSubscribed, type KeptNews } from '../../src/adapters/mesos/index.ts';
import type { TaskStatus } from '../../src/protocols/mesos/generated/messages.ts';
import { EventLog } from './mesos-client/event-log.ts';
import { Cluster } from './mesos/cluster.ts';

/** Launches a container task and acknowledges TASK_STARTING. The test must acknowledge any later update. */
async function launchTask(t: TestContext) {
  const cluster = await Cluster.start();
  t.after(() => cluster.end());
  const client = createMesosClient({
    masters: cluster.url,
    framework: { user: 'root', name: 'agent', roles: ['*'], checkpoint: true, capabilities: [{ type: 'MULTI_ROLE' }] },
    acknowledges: false,
  });
  const controller = new AbortController();
  t.after(() => client.close());
  t.after(() => controller.abort());
  const log = new EventLog<KeptNews>();
  void keepSubscribed(client, { frameworkId: null, signal: controller.signal, firstMs: 20, maxMs: 100 }, log.listener);
  const { event } = await log.waitFor('event', (news) => news.event.type === 'OFFERS');
  const offer = event.offers?.offers?.[0] ?? assert.fail('nothing is offered');
  const resources = [
    { name: 'cpus', type: 'SCALAR' as const, scalar: { value: 0.1 } },
    { name: 'mem', type: 'SCALAR' as const, scalar: { value: 32 } },
  ];
  const container = { type: 'DOCKER' as const, docker: { image: 'regent-node:latest', network: 'BRIDGE' as const } };
  const task = { name: 't', task_id: { value: 't' }, agent_id: offer.agent_id, resources, container, command: { value: 'sleep 9' } };
  await client.call(calls.accept([offer.id.value], [calls.launch([task])], 600));
  /** The first update with this state, ignoring the first `after` entries of the log. */
  const update = async (state: string, after = 0): Promise<TaskStatus> => {
    const found = await log.waitFor(
      'event',
      (news) => log.entries.indexOf(news) >= after && news.event.type === 'UPDATE' && news.event.update?.status.state === state,
    );
    return found.event.update?.status ?? assert.fail();
  };
  const acknowledge = async (status: TaskStatus): Promise<void> => {
    const call = calls.acknowledgementOf({ type: 'UPDATE', update: { status } });
    if (call !== null) await client.call(call);
  };
  await acknowledge(await update('TASK_STARTING'));
  return { cluster, log, update, acknowledge };
}

test('a restarted agent resends an unacknowledged update', async (t) => {
  const { cluster, log, update, acknowledge } = await launchTask(t);
  const status = await update('TASK_RUNNING');
  await cluster.killAgentNow();
  const { length } = log.entries;
  await cluster.startAgent();
  const resent = await update('TASK_RUNNING', length);
  assert.equal(resent.uuid, status.uuid);
  await acknowledge(resent);
});

test('a restarted agent reports a container that exited while it was down', async (t) => {
  const { cluster, update, acknowledge } = await launchTask(t);
  await acknowledge(await update('TASK_RUNNING'));
  await cluster.killAgent();
  cluster.docker.killAll();
  await cluster.startAgent();
  const { message, reason } = await update('TASK_FAILED');
  assert.deepEqual([message, reason], ['Container exited with status 137', undefined]);
});

test('a container that runs out of memory fails with that reason', async (t) => {
  const { cluster, update, acknowledge } = await launchTask(t);
  await acknowledge(await update('TASK_RUNNING'));
  cluster.docker.isOutOfMemory = true;
  cluster.docker.killAll();
  const { message, reason } = await update('TASK_FAILED');
  assert.equal(reason, 'REASON_CONTAINER_LIMITATION_MEMORY');
  assert.equal(message, 'Memory limit exceeded: Container exited with status 137');
});
