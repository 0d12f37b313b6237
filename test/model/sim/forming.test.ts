// @tags ci
/** Faults while a cluster is forming. */
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { peerUrlOf } from '../../../src/domain/etcd/membership.ts';
import { adviceFor } from '../../../src/domain/etcd/quorum-advice.ts';
import { quorumLossPolicies } from '../../../src/domain/etcd/quorum-recovery.ts';
import { isFormed, type ClusterContext } from '../../../src/machines/cluster/context.ts';
import type { EtcdStart } from '../../../src/ports/node-shell.ts';
import { loseHost } from '../../../src/sim/faults/hosts.ts';
import { masterPlace } from '../../../src/sim/mesos/model.ts';
import { followAdvice, readQuorumLoss } from '../../../src/sim/operator.ts';
import { SimWorld } from '../../../src/sim/world.ts';
import { isFullRun } from '../../support/extent.ts';

const haveAllStarted = ({ containers, etcd }: SimWorld): boolean =>
  containers.living.filter(({ taskId }) => etcd.runs(taskId)).length === 3;

test('an initial member that dies right after the first election is replaced like any other', async () => {
  for (let seed = 1; seed <= (isFullRun ? 30 : 10); seed += 1) {
    const world = new SimWorld({ seed, size: 3, agents: 3 });
    world.startDaemon();
    await world.run(60_000, () => world.store.names.some((holder) => holder !== null));
    const followers = world.containers.living.filter(({ taskId }) => taskId !== world.leader);
    world.kill(followers[seed % 2]?.taskId ?? assert.fail('there is no follower'));
    const isRepaired = await world.run(180_000, () => world.isHealthy());
    world.killDaemon();
    assert.ok(isRepaired, `seed ${seed}: ${world.violations[0] ?? world.failedCheck() ?? ''}`);
  }
});

test('if an initial member dies before the daemon has seen the first election, the majority is kept with its writes', async () => {
  const world = new SimWorld({ seed: 1, size: 3, agents: 3 });
  world.etcdClients.leave();
  world.startDaemon();
  assert.ok(await world.run(60_000, () => haveAllStarted(world)));
  const [victim, ...others] = world.containers.living.map(({ taskId }) => taskId);
  world.kill(victim ?? '');
  assert.ok(await world.run(60_000, () => world.leader !== null));
  world.etcd.step(world.leader ?? '', 'key', () => 'value');
  assert.ok(await world.run(60_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
  assert.deepEqual(
    others.filter((taskId) => !world.etcd.runs(taskId)),
    [],
  );
  assert.equal(world.truth()?.keys.get('key'), 'value');
  world.end();
});

for (const activeDaemon of [false, true])
  test(`if all hosts lose power during the bootstrap, ${activeDaemon ? 'the next' : 'the'} daemon asks for a recovery`, async () => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const world = new SimWorld({ seed, size: 3, agents: 3 });
      world.startDaemon();
      followAdvice(world);
      assert.ok(await world.run(60_000, () => haveAllStarted(world)));
      for (const [k, agent] of [...world.mesos.agents.values()].entries()) {
        const roles = { activeDaemon: activeDaemon && k === 0, leadingMaster: k === 0, storeLeader: false };
        const restore = loseHost(world, world.random, agent.agentId, 'power cut', roles);
        world.deadAgents.add(agent.agentId);
        agent.isUp = false;
        world.clock.setTimeout(restore, 5_000);
      }
      assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
      assert.equal(world.eventsOf('etcd.all_members_lost').length, 1);
      world.end();
    }
  });

/** A world in which all members have responded, but the daemon has seen no leader. Only some seeds pass through that state. */
async function respondingWithoutLeader(): Promise<SimWorld> {
  for (let seed = 1; seed <= 50; seed += 1) {
    const world = new SimWorld({ seed, size: 3, agents: 3 });
    // Followers then learn of their leader late.
    world.etcd.lagMs = 15_000;
    world.startDaemon();
    const context = (): ClusterContext => world.daemons.actorOf('daemon-1')?.getSnapshot().context ?? assert.fail('no daemon');
    assert.ok(await world.run(60_000, () => context().healthy.length === 3));
    if (!isFormed(context())) return world;
    world.end();
  }
  return assert.fail('no seed reaches that state');
}

test('if most members die after they responded but before the daemon has seen a leader, etcd is recovered from the survivor', async () => {
  const world = await respondingWithoutLeader();
  const [survivor = '', ...others] = world.containers.living.map(({ taskId }) => taskId);
  for (const taskId of others) world.kill(taskId);
  world.etcd.lagMs = 0;
  assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
  assert.ok(world.etcd.runs(survivor));
  world.end();
});

test('if most members die after an election that a frozen daemon has missed, the survivor is kept with its writes', async () => {
  for (let seed = 1; seed <= 5; seed += 1) {
    const world = new SimWorld({ seed, size: 3, agents: 3, onQuorumLoss: 'ask' });
    world.etcdClients.leave();
    world.startDaemon();
    assert.ok(await world.run(60_000, () => haveAllStarted(world)));
    world.network.freeze('daemon-1');
    assert.ok(await world.run(60_000, () => world.leader !== null));
    const survivor = world.leader ?? '';
    world.etcd.step(survivor, 'key', () => 'value');
    await world.run(200, () => false);
    for (const { taskId } of world.containers.living) if (taskId !== survivor) world.kill(taskId);
    await world.run(3_000, () => false);
    world.network.wake('daemon-1');
    followAdvice(world);
    assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
    assert.equal(world.truth()?.keys.get('key'), 'value', `seed ${seed}`);
    world.end();
  }
});

test('if most members die before any election, the bootstrap starts again without an operator', async () => {
  const world = new SimWorld({ seed: 1, size: 3, agents: 3, onQuorumLoss: 'ask' });
  world.startDaemon();
  assert.ok(await world.run(60_000, () => haveAllStarted(world)));
  for (const { taskId } of world.containers.living.slice(1)) world.kill(taskId);
  assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
  assert.deepEqual([world.eventsOf('etcd.bootstrapping').length, world.eventsOf('quorum.lost').length], [2, 0]);
  world.end();
});

/** Replaces the daemon, and waits until the next one has adopted every container. */
async function takeOver(world: SimWorld): Promise<void> {
  world.killDaemon();
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.eventsOf('etcd.bootstrapping').length === 2));
}

for (const isTakenOver of [false, true])
  test(`members that ${isTakenOver ? 'the next' : 'the'} daemon cannot reach during their first election keep their writes`, async () => {
    const world = new SimWorld({ seed: 1, size: 3, agents: 3, onQuorumLoss: 'accept-loss' });
    world.etcdClients.leave();
    world.startDaemon();
    assert.ok(await world.run(60_000, () => haveAllStarted(world)));
    const initial = world.containers.living.map(({ taskId }) => taskId);
    for (const taskId of initial) world.etcd.frozen.add(taskId);
    if (isTakenOver) await takeOver(world);
    await world.run(500, () => false);
    for (const taskId of initial) world.network.cut(world.daemonPlace, taskId);
    world.etcd.frozen.clear();
    world.reconsider();
    assert.ok(await world.run(60_000, () => world.leader !== null));
    world.etcd.step(world.leader, 'key', () => 'value');
    await world.run(200_000, () => false);
    assert.deepEqual(world.violations, []);
    assert.deepEqual(world.etcd.livingMembers(world.name)?.toSorted(), initial.toSorted());
    world.healAll();
    assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
    assert.equal(world.truth()?.keys.get('key'), 'value');
    world.end();
  });

/** A world whose initial members run and respond to the daemon, but never reach each other. */
async function separatedMembers(onQuorumLoss = 'ask'): Promise<SimWorld> {
  const world = new SimWorld({ seed: 1, size: 3, agents: 3, onQuorumLoss });
  world.startDaemon();
  assert.ok(await world.run(60_000, () => world.eventsOf('etcd.bootstrapping').length === 1));
  for (const a of world.containers.living) for (const b of world.containers.living) if (a !== b) world.network.cut(a.taskId, b.taskId);
  assert.ok(await world.run(60_000, () => haveAllStarted(world)));
  return world;
}

test('initial members that cannot elect a leader are replaced without an operator', async () => {
  const world = await separatedMembers();
  assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
  assert.deepEqual([world.eventsOf('etcd.bootstrapping').length, world.eventsOf('quorum.lost').length], [2, 0]);
  world.end();
});

test('the kill of empty initial members is repeated if Mesos did not receive it', async () => {
  const world = await separatedMembers();
  await world.run(55_000, () => false);
  world.network.cut(world.daemonPlace, masterPlace);
  await world.run(40_000, () => false);
  assert.ok(haveAllStarted(world));
  world.network.heal(world.daemonPlace, masterPlace);
  assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
  assert.equal(world.eventsOf('quorum.lost').length, 0);
  world.end();
});

for (const onQuorumLoss of quorumLossPolicies)
  test(`with "${onQuorumLoss}", the next daemon replaces initial members that cannot elect a leader`, async () => {
    const world = await separatedMembers(onQuorumLoss);
    await takeOver(world);
    if (onQuorumLoss === 'ask') {
      assert.ok(await world.run(150_000, () => world.eventsOf('quorum.lost').length > 0));
      world.recover();
    }
    assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
    world.end();
  });

test('initial members that are unreachable only during the survey are replaced after the next one', async () => {
  const world = await separatedMembers('auto');
  const [{ taskId }] = world.containers.living;
  await world.run(59_000, () => false);
  world.network.cut(world.daemonPlace, taskId);
  await world.run(8_000, () => false);
  world.network.heal(world.daemonPlace, taskId);
  assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
  world.end();
});

for (const isTakenOver of [false, true])
  test(`initial members that elect a leader just after ${isTakenOver ? "the next daemon's" : 'the'} survey keep their writes`, async () => {
    const world = await separatedMembers('auto');
    world.etcdClients.leave();
    const initial = world.containers.living.map(({ taskId }) => taskId);
    if (isTakenOver) await takeOver(world);
    // The kills are on their way, and reach the containers only after a write.
    const { containers } = world;
    const killed: string[] = [];
    const kill = mock.method(world.safety, 'kill', (_, taskId) => {
      killed.push(taskId);
      world.network.freeze(masterPlace);
    });
    assert.ok(await world.run(150_000, () => killed.length > 0));
    for (const a of initial) for (const b of initial) world.network.heal(a, b);
    world.network.freeze(world.daemonPlace);
    world.reconsider();
    assert.ok(await world.run(3_000, () => world.leader !== null));
    world.etcd.step(world.leader, 'key', () => 'value');
    await world.run(200, () => false);
    kill.mock.restore();
    world.healAll();
    await world.run(1_000, () => false);
    assert.ok(containers.living.filter(({ taskId }) => initial.includes(taskId)).length < 3, 'no kill was on its way');
    assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
    assert.equal(world.truth()?.keys.get('key'), 'value');
    world.end();
  });

test('if an initial member hangs, the advice says to kill its container, which lets the bootstrap start again', async () => {
  const world = await separatedMembers('auto');
  const [{ taskId }] = world.containers.living;
  world.containers.freeze(taskId, true);
  assert.ok(await world.run(150_000, () => readQuorumLoss(world)?.hostsToKeepOff.length === 1));
  assert.match(adviceFor(readQuorumLoss(world)).message, /only its container hangs, kill that container/);
  world.kill(taskId);
  assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
  world.end();
});

for (const onQuorumLoss of quorumLossPolicies)
  test(`with on-quorum-loss "${onQuorumLoss}", an initial member that never saw a leader does not block the next daemon`, async () => {
    const world = new SimWorld({ seed: 1, size: 3, agents: 3, onQuorumLoss });
    world.etcd.used.add(world.name);
    world.startDaemon();
    assert.ok(await world.run(60_000, () => haveAllStarted(world)));
    const [survivor = '', ...others] = world.containers.living.map(({ taskId }) => taskId);
    world.killDaemon();
    for (const taskId of others) world.kill(taskId);
    world.startDaemon();
    if (onQuorumLoss === 'ask') {
      assert.ok(await world.run(60_000, () => world.eventsOf('quorum.lost').length > 0));
      world.recover();
    }
    assert.ok(await world.run(150_000, () => world.isHealthy()), world.violations[0] ?? world.failedCheck() ?? '');
    assert.equal(world.etcd.runs(survivor), false);
    world.end();
  });

test('etcd refuses an initial cluster in which a container has the address of a dead one', () => {
  const { etcd } = new SimWorld({ seed: 1, size: 3, agents: 3 });
  const initialCluster = ['a', 'b'].map((name) => `${name}=${peerUrlOf('10.0.0.1')}`).join();
  const start = { name: 'b', initialCluster, initialClusterState: 'new' } as EtcdStart;
  assert.throws(() => etcd.start('b', '10.0.0.1', start), /duplicate url/);
});
