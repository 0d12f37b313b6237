import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../src/machines/shared/limits.ts';
import { FakeWorld } from './fake-world.ts';

async function formed(size = 3): Promise<{ world: FakeWorld; daemon: ReturnType<FakeWorld['startDaemon']> }> {
  const world = new FakeWorld(size);
  const daemon = world.startDaemon();
  await world.until('the cluster forms', () => world.isWhole());
  return { world, daemon };
}

test('three containers form a cluster with hostnames, a leader and one Jupyter', async () => {
  const { world, daemon } = await formed();
  assert.equal(world.launches.length, 3);
  assert.deepEqual(new Set([...world.containers.values()].map(({ agentId }) => agentId)).size, 3);
  daemon.stop();
});

test('a dead follower is replaced under its hostname, and no other hostname changes', async () => {
  const { world, daemon } = await formed();
  const before = [...world.names];
  const victim = before[2] ?? '';
  const { epoch } = world.route;
  world.kill(victim);
  await world.until('the follower is replaced', () => world.launches.length === 4 && world.isWhole());
  assert.deepEqual(world.names.slice(0, 2), before.slice(0, 2));
  assert.notEqual(world.names[2], victim);
  assert.equal(world.route.epoch, epoch, 'Jupyter was not touched');
  daemon.stop();
});

test('when the leader dies, the new leader takes NAME-0 and the replacement takes the vacated hostname', async () => {
  const { world, daemon } = await formed();
  const before = [...world.names];
  world.kill(before[0] ?? '');
  await world.until('the leader is replaced', () => world.launches.length === 4 && world.isWhole());
  const oldPlace = before.indexOf(world.names[0] ?? '');
  assert.ok(oldPlace > 0);
  assert.ok(!before.includes(world.names[oldPlace] ?? ''), "the replacement carries the new leader's old name");
  daemon.stop();
});

test("the death of the leader's etcd triggers an election before Mesos reports it, and that of another service does not", async () => {
  const { world, daemon } = await formed();
  const taskId = world.names[0] ?? '';
  world.trace.length = 0;
  daemon.send({ type: 'container.died', taskId, service: 'jupyter' });
  await world.until('the route opens again', () => world.trace.includes('openRoute') && world.isWhole());
  assert.ok(!world.trace.includes('callElection'));
  daemon.send({ type: 'container.died', taskId, service: 'etcd' });
  await world.until('another container leads', () => world.names[0] !== taskId && world.isWhole());
  assert.equal(world.trace.filter((name) => name === 'callElection').length, 1);
  daemon.stop();
});

test('an election is triggered even if a poll missed the leader before its death was reported', async () => {
  const { world, daemon } = await formed();
  const taskId = world.names[0] ?? '';
  world.trace.length = 0;
  daemon.send({ type: 'leader.vanished', why: 'it is silent' });
  daemon.send({ type: 'container.died', taskId, service: 'etcd' });
  await world.until('another container leads', () => world.names[0] !== taskId && world.isWhole());
  assert.ok(world.trace.includes('callElection'));
  daemon.stop();
});

test('a leadership transfer swaps two hostnames and moves Jupyter, stopping the old one first', async () => {
  const { world, daemon } = await formed();
  const before = [...world.names];
  world.trace.length = 0;
  world.moveLeader(before[1] ?? '');
  await world.until('Jupyter follows', () => world.isWhole());
  assert.deepEqual(world.names, [before[1], before[0], before[2]]);
  const steps = world.trace.filter((name) => ['closeRoute', 'awaitGateways', 'stopJupyter', 'startJupyter', 'openRoute'].includes(name));
  assert.deepEqual(steps, ['closeRoute', 'awaitGateways', 'stopJupyter', 'startJupyter', 'openRoute']);
  daemon.stop();
});

test('hostnames follow the leadership even if Jupyter does not start', async () => {
  const { world, daemon } = await formed();
  const before = [...world.names];
  world.failures.push(...Array.from({ length: 20 }, () => 'startJupyter'));
  world.trace.length = 0;
  world.moveLeader(before[1] ?? '');
  for (let polls = 0; polls < 10; polls += 1) await world.pass(200);
  assert.ok(world.trace.includes('publishNames'), world.trace.join());
  assert.ok(!world.trace.includes('openRoute'));
  daemon.stop();
});

test("a dead leader's replacement is launched after Jupyter has failed over", async () => {
  const { world, daemon } = await formed();
  world.kill(world.names[0] ?? '');
  await world.until('a replacement is launched', () => world.launches.length === 4);
  assert.ok(world.leader !== null && world.route.container === world.leader);
  daemon.stop();
});

test('a dead leader is replaced even if Jupyter does not start', async () => {
  const { world, daemon } = await formed();
  world.failures.push(...Array.from({ length: 20 }, () => 'startJupyter'));
  world.kill(world.names[0] ?? '');
  await world.until('a replacement is launched', () => world.launches.length === 4, 2_000);
  assert.equal(world.route.container, null);
  daemon.stop();
});

test('a restarted daemon adopts the running containers and launches nothing', async () => {
  const { world, daemon } = await formed();
  daemon.stop();
  const second = world.startDaemon();
  await world.until('the second daemon reports a healthy cluster', () =>
    second.getSnapshot().matches({ managing: { membership: 'complete', leadership: 'elected', route: 'open' } }),
  );
  assert.equal(world.launches.length, 3);
  assert.ok(world.isWhole());
  second.stop();
});

test('a daemon that restarts while a container is missing leaves the routed Jupyter running', async () => {
  const { world, daemon } = await formed();
  daemon.stop();
  // No agent has room for a replacement, so the membership stays incomplete.
  world.cpusMillis = 100;
  world.kill(world.names[1] ?? '');
  const { epoch } = world.route;
  const second = world.startDaemon();
  for (let polls = 0; polls < 60; polls += 1) {
    await world.pass(500);
    assert.equal(world.containers.get(world.names[0] ?? '')?.jupyterRuns, true, `stopped after ${polls / 2} s`);
  }
  assert.equal(world.route.epoch, epoch);
  second.stop();
});

test('a route to a container that no actor owns is closed, and Jupyter starts on the leader', async () => {
  const world = new FakeWorld();
  world.route = { epoch: 7, container: 'regent-s0-g0-i9', address: '10.60.9.9', port: 8888 };
  const daemon = world.startDaemon();
  await world.until('the cluster forms', () => world.isWhole());
  assert.ok(world.route.epoch > 7);
  daemon.stop();
});

test('a container that died while no daemon was running is replaced under its hostname', async () => {
  const { world, daemon } = await formed();
  daemon.stop();
  const before = [...world.names];
  world.kill(before[1] ?? '');
  const second = world.startDaemon();
  await world.until('the dead one is replaced', () => world.launches.length === 4 && world.isWhole());
  assert.deepEqual([world.names[0], world.names[2]], [before[0], before[2]]);
  second.stop();
});

test('no container starts on an offer with an obstacle, which is reported until another offer is usable', async () => {
  const world = new FakeWorld();
  world.obstacles = { agent1: 'it is open', agent2: 'it is open', agent3: 'it is silent' };
  const daemon = world.startDaemon();
  await world.until('the obstacle is named', () => world.decisions.some(({ code }) => code === 'mesos.agents_unsafe'));
  assert.equal(daemon.getSnapshot().context.shortage, '3 containers wait: it is open; it is silent');
  assert.deepEqual(world.launches, []);
  delete world.obstacles['agent2'];
  await world.until('the cluster forms', () => world.isWhole());
  const { reports, shortage } = daemon.getSnapshot().context;
  assert.deepEqual([shortage, ...Object.values(reports).map(({ hostname }) => hostname)], ['', 'agent2', 'agent2', 'agent2']);
  daemon.stop();
});

test('a resource shortage is reported with figures, and the cluster forms once it ends', async () => {
  const world = new FakeWorld();
  world.cpusMillis = 100;
  const daemon = world.startDaemon();
  await world.until('the shortage is named', () =>
    world.decisions.some(({ code, fields }) => code === 'mesos.resources_insufficient' && fields.reason.includes('0.5 CPUs')),
  );
  assert.ok(daemon.getSnapshot().matches({ managing: { placement: 'awaitingResources' } }));
  world.cpusMillis = 4000;
  world.offer();
  await world.until('the cluster forms', () => world.isWhole());
  daemon.stop();
});

test('a scale command that is deferred until etcd forms is superseded by a later one', async () => {
  const world = new FakeWorld();
  const daemon = world.startDaemon();
  await world.until('etcd forms', () => world.trace.includes('startEtcd'));
  daemon.send({ type: 'cluster.scale', size: 4 });
  await world.until('it has formed', () => Object.keys(daemon.getSnapshot().context.published).length > 0);
  daemon.send({ type: 'cluster.scale', size: 5 });
  await world.until('the later command is applied', () => world.members.length === 5 && world.live.length === 5);
  await world.pass(2 * limits.retryMs);
  assert.equal(world.commands.size, 5);
  daemon.stop();
});

test('an agent due for maintenance is emptied before it is released, and gets no new container', async () => {
  const { world, daemon } = await formed();
  const leaving = world.containers.get(world.leader ?? '')?.agentId ?? '';
  world.maintain(leaving);
  const isUsed = (): boolean => world.live.some(({ agentId }) => agentId === leaving);
  await world.until('the agent is released', () => {
    assert.ok(isUsed() || world.released.length <= 1);
    assert.ok(!isUsed() || world.released.length === 0, 'the agent is released while a container is there');
    return world.released.includes(leaving);
  });
  await world.until('the cluster is healthy elsewhere', () => world.isWhole());
  await world.pass(60_000);
  assert.ok(!isUsed());
  daemon.stop();
});

test('if all agents are due for maintenance at once, no container is removed', async () => {
  const { world, daemon } = await formed();
  for (const agentId of world.agents) world.maintain(agentId);
  await world.pass(120_000);
  assert.equal(world.launches.length, 3);
  assert.ok(world.isWhole());
  assert.deepEqual(world.released, []);
  assert.ok(world.decisions.some(({ code }) => code === 'agent.maintenance_blocked'));
  daemon.stop();
});

test('a running but unresponsive container is replaced', async () => {
  const { world, daemon } = await formed();
  const victim = world.names[1] ?? '';
  world.silent.add(victim);
  await world.until('the unresponsive one is replaced', () => world.launches.length === 4 && world.isWhole());
  assert.equal(world.containers.get(victim)?.alive, false);
  assert.ok(
    world.decisions.some(
      ({ code, fields }) => code === 'container.evicting' && fields.taskId === victim && fields.reason === 'etcd does not answer',
    ),
    JSON.stringify(world.decisions),
  );
  daemon.stop();
});

test('if all containers are unresponsive, none is evicted, because the daemon itself may be partitioned', async () => {
  const { world, daemon } = await formed();
  const leader = world.leader;
  for (const taskId of world.names) if (taskId !== null) world.silent.add(taskId);
  world.leader = null;
  for (const container of world.containers.values()) container.etcdRuns = false;
  await world.pass(10 * (limits.healthCheckEveryMs + limits.healthCheckFailures * limits.healthCheckTimeoutMs));
  assert.ok([...world.containers.values()].every(({ alive }) => alive));
  for (const container of world.containers.values()) container.etcdRuns = true;
  world.leader = leader;
  world.silent.clear();
  await world.until('the cluster is healthy again', () => world.isWhole());
  assert.equal(world.launches.length, 3);
  daemon.stop();
});

for (const slot of [
  'recordIntent',
  'provision',
  'startEtcd',
  'listMembers',
  'addLearner',
  'promoteMember',
  'removeMember',
  'publishNames',
  'closeRoute',
  'openRoute',
  'awaitGateways',
  'startJupyter',
  'stopJupyter',
  'cleanUp',
  'loadCluster',
  'acquireLease',
  'saveFrameworkId',
  'probeStorage',
  'readMarker',
  'readStatuses',
]) {
  test(`the cluster forms and recovers although ${slot} fails twice`, async () => {
    const world = new FakeWorld();
    world.failures.push(slot, slot);
    const daemon = world.startDaemon();
    await world.until('the cluster forms', () => world.isWhole());
    world.failures.push(slot, slot);
    world.kill(world.names[0] ?? '');
    await world.until('the cluster heals', () => world.isWhole());
    world.moveLeader(world.names[2] ?? '');
    await world.until('Jupyter follows', () => world.isWhole());
    daemon.stop();
  });
}
