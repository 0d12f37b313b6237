/** Recoveries and bootstraps that something interrupts: a crash of the survivor's etcd, a takeover, or an operator's command. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { OperatorCommand } from '../../../src/domain/changes/operator-commands.ts';
import { adviceFor } from '../../../src/domain/etcd/quorum-advice.ts';
import { followAdvice, readQuorumLoss } from '../../../src/sim/operator.ts';
import { SimWorld, type WorldOptions } from '../../../src/sim/world.ts';
import { isFullRun } from '../../support/extent.ts';

const logOf = ({ story }: SimWorld): string => story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');
const tasksOf = (world: SimWorld): string[] => world.containers.living.map(({ taskId }) => taskId);
const sourcesOf = (world: SimWorld): string[] =>
  [...world.eventsOf('quorum.forced'), ...world.eventsOf('quorum.recovered')].map(({ fields }) => fields.taskId);

async function reach(world: SimWorld, done: () => boolean, what = ''): Promise<void> {
  if (!(await world.run(180_000, done))) assert.fail(`${what} ${world.violations[0] ?? world.failedCheck()}\n${logOf(world)}`);
}

/** A healthy cluster whose members all have a user's key, which is in no snapshot. */
async function usedWorld(options: Partial<WorldOptions> = {}): Promise<SimWorld> {
  const world = new SimWorld({ seed: 1, size: 3, agents: 5, onQuorumLoss: 'auto', ...options });
  world.etcdClients.leave();
  world.startDaemon();
  await reach(world, () => world.isHealthy());
  await world.run(2_000);
  world.etcd.step(world.leader, 'key', () => 'kept');
  await world.run(500);
  return world;
}

async function assertKept(world: SimWorld, source: string): Promise<void> {
  await reach(world, () => world.isHealthy());
  assert.equal(world.truth().keys.get('key'), 'kept');
  assert.ok(tasksOf(world).includes(source));
  assert.deepEqual(
    sourcesOf(world).filter((taskId) => taskId !== source),
    [],
  );
  world.end();
}

for (const [what, fail] of [
  ['dies', (world, taskId) => world.containers.killEtcd(taskId)],
  ['dies until it is no longer restarted', (world, taskId) => Array.from({ length: 9 }, () => world.containers.killEtcd(taskId))],
  ['is restarted', (world, taskId) => world.etcd.restart(taskId)],
] as const)
  test(`if the last member's etcd ${what}, the advice and the recovery name that member`, async () => {
    const world = await usedWorld();
    const [survivor, ...others] = tasksOf(world);
    for (const taskId of others) world.kill(taskId);
    await reach(world, () => readQuorumLoss(world) !== undefined);
    fail(world, survivor);
    for (let second = 0; second < 30; second += 1) {
      await world.run(1_000);
      const loss = readQuorumLoss(world);
      assert.deepEqual([loss.survivor, loss.hostsToKeepOff, adviceFor(loss).markGone], [survivor, [], []]);
    }
    world.recover();
    await assertKept(world, survivor);
  });

for (const order of ['first', 'last'])
  for (const restarts of ['the other', 'both'])
    test(`if the ${order} of two survivors lags and ${restarts} restarted, the one with the later log is recovered`, async () => {
      const world = await usedWorld({ size: 5 });
      const pair = tasksOf(world)
        .filter((taskId) => taskId !== world.leader)
        .slice(0, 2);
      const [lagging, later] = order === 'first' ? pair : pair.toReversed();
      world.etcd.lagging.add(lagging);
      world.etcd.step(world.leader, 'late', () => 'kept');
      await world.run(500);
      for (const taskId of tasksOf(world)) if (!pair.includes(taskId)) world.kill(taskId);
      for (const taskId of restarts === 'both' ? pair : [later]) world.etcd.restart(taskId);
      await world.run(30_000);
      assert.partialDeepStrictEqual(readQuorumLoss(world), { survivor: later });
      assert.deepEqual(readQuorumLoss(world).possiblyAhead, []);
      world.recover();
      await reach(world, () => world.isHealthy());
      assert.equal(world.truth().keys.get('late'), 'kept');
      assert.doesNotMatch(logOf(world), /another program/);
      await assertKept(world, later);
    });

for (const onQuorumLoss of ['accept-loss', 'auto', 'ask'])
  test(`with "${onQuorumLoss}", a daemon that takes over during a recovery continues it, and forces no second cluster`, async () => {
    const world = await usedWorld({ size: 5, onQuorumLoss });
    world.containers.slowRebuildMs = 40_000;
    for (const taskId of tasksOf(world).slice(2)) world.kill(taskId);
    followAdvice(world);
    await reach(world, () => world.etcd.unfinished.size > 0);
    const [source] = world.etcd.unfinished;
    const { children } = world.daemons.actorOf(world.daemonPlace).getSnapshot();
    assert.equal(children.recovery.getSnapshot().value, 'forcingNewCluster', 'the inspector shows the children of the cluster chart');
    world.killDaemon();
    world.restartDaemon();
    await assertKept(world, source);
  });

test('a repeated `recover` joins the attempt that is running', async () => {
  const world = await usedWorld({ onQuorumLoss: 'ask' });
  const [survivor, ...others] = tasksOf(world);
  for (const taskId of others) world.kill(taskId);
  await reach(world, () => readQuorumLoss(world) !== undefined);
  world.recover();
  await reach(world, () => world.etcd.unfinished.size > 0);
  world.recover();
  await reach(world, () => world.isHealthy());
  assert.deepEqual([sourcesOf(world), world.eventsOf('quorum.recovery_failed')], [[survivor], []]);
  world.end();
});

for (const [index, which] of ['the same', 'another'].entries())
  test(`\`recover --from\` with ${which} survivor does not fail an attempt that is forcing a cluster`, async () => {
    const world = await usedWorld({ size: 5, onQuorumLoss: 'ask' });
    const tasks = tasksOf(world);
    for (const taskId of tasks.slice(2)) world.kill(taskId);
    await reach(world, () => readQuorumLoss(world) !== undefined);
    world.recover(tasks[0]);
    await reach(world, () => world.etcd.unfinished.size > 0);
    world.recover(tasks[index]);
    await reach(world, () => world.isHealthy());
    assert.deepEqual([sourcesOf(world), world.eventsOf('quorum.recovery_failed')], [[tasks[0]], []]);
    world.end();
  });

test('two commands that disagree before the survivor is chosen change nothing, and either can be repeated', async () => {
  for (const commands of [
    [null, 1],
    [1, null],
    [0, 1],
  ]) {
    const world = await usedWorld({ size: 5, onQuorumLoss: 'ask' });
    const tasks = tasksOf(world);
    for (const taskId of tasks.slice(2)) world.kill(taskId);
    await reach(world, () => readQuorumLoss(world) !== undefined);
    for (const from of commands) world.recover(from === null ? null : tasks[from]);
    await reach(world, () => sourcesOf(world).length + world.eventsOf('quorum.recovery_failed').length > 0);
    assert.deepEqual([sourcesOf(world), world.etcd.unfinished.size], [[], 0]);
    assert.match(world.eventsOf('quorum.recovery_failed')[0].sentence, /disagree on the survivor/);
    world.recover(tasks[1]);
    world.recover(tasks[1]);
    await reach(world, () => sourcesOf(world).length > 0 && world.isHealthy());
    assert.deepEqual([sourcesOf(world), world.eventsOf('quorum.recovery_failed').length], [[tasks[1]], 1]);
    world.end();
  }
});

test('the stored choice holds while its survivor is cut off from the next daemon', async () => {
  const world = await usedWorld({ size: 5, onQuorumLoss: 'accept-loss' });
  for (const taskId of tasksOf(world).slice(2)) world.kill(taskId);
  await reach(world, () => world.etcd.unfinished.size > 0);
  const [source] = world.etcd.unfinished;
  world.network.cut(source);
  world.reconsider();
  world.killDaemon();
  world.restartDaemon();
  await world.run(40_000);
  world.healAll();
  await assertKept(world, source);
});

/** Each entry is sent in order, 100 ms apart. `null` replaces the daemon. */
const interruptions: Record<string, (OperatorCommand | null)[]> = {
  'scale up': [{ type: 'cluster.scale', size: 7 }],
  'scale up and a takeover': [{ type: 'cluster.scale', size: 7 }, null],
  'scale down': [{ type: 'cluster.scale', size: 3 }],
  'pause and resume': [{ type: 'cluster.pause' }, { type: 'cluster.resume' }],
  'drain and undrain': [
    { type: 'agent.drain', hostname: 'agent1' },
    { type: 'agent.undrain', hostname: 'agent1' },
  ],
  recover: [{ type: 'etcd.recover', taskId: null }],
  spread: [{ type: 'containers.spread' }],
  snapshot: [{ type: 'etcd.snapshot' }],
  restore: [{ type: 'etcd.restore', file: 'missing' }],
  'a takeover': [null],
};

/** Each returns a world in which the operation is about to begin. */
const operations: Record<string, () => Promise<SimWorld>> = {
  'the first bootstrap': async () => {
    const world = new SimWorld({ seed: 1, size: 5, agents: 5 });
    world.startDaemon();
    return world;
  },
  'a bootstrap after all members died': async () => {
    const world = await usedWorld({ size: 5 });
    for (const taskId of tasksOf(world)) world.kill(taskId);
    return world;
  },
  'a recovery': async () => {
    const world = await usedWorld({ size: 5, onQuorumLoss: 'accept-loss' });
    for (const taskId of tasksOf(world).slice(2)) world.kill(taskId);
    return world;
  },
};

/** The times at which the daemon reports an event or changes its stored state, until etcd has a leader that it knows. */
async function stepsOf(world: SimWorld): Promise<number[]> {
  const steps = new Set<number>([world.clock.now()]);
  const elections = world.eventsOf('leader.elected').length;
  let seen = '';
  await reach(world, () => {
    const now = `${world.story.length} ${world.store.revision} ${world.etcd.unfinished.size}`;
    if (now !== seen) steps.add(world.clock.now());
    seen = now;
    return world.eventsOf('leader.elected').length > elections;
  });
  world.end();
  return [...steps];
}

/** Other runs try every eighth step, from a different one for each command. */
const stride = isFullRun ? 1 : 8;

for (const [operation, begin] of Object.entries(operations))
  for (const [k, [name, commands]] of Object.entries(interruptions).entries())
    test(`${name} at any step of ${operation} leaves one healthy etcd cluster`, async () => {
      const steps = await stepsOf(await begin());
      assert.ok(steps.length >= 8, `only ${steps.length} steps`);
      for (const atMs of steps.filter((_, step) => (step + k) % stride === 0)) {
        const world = await begin();
        const hasSurvivor = world.leader === null && world.etcd.livingMembers(world.name).length > 0;
        await world.run(atMs - world.clock.now());
        for (const command of commands) {
          if (command === null) world.killDaemon();
          else world.daemons.order(world.daemonPlace, command);
          world.restartDaemon();
          await world.run(100);
        }
        const isComplete = (): boolean => {
          const { members = [], leader } = world.truth() ?? {};
          const size = world.store.commands.size ?? world.size;
          const voters = members.filter(({ isLearner, name: taskId }) => !isLearner && world.etcd.runs(taskId));
          return voters.length === size && tasksOf(world).length === size && world.store.route.container === leader;
        };
        await reach(world, isComplete, `at ${atMs} ms:`);
        if (hasSurvivor) assert.equal(world.truth().keys.get('key'), 'kept');
        world.end();
      }
    });

for (const isDaemonReplaced of [false, true])
  test(`a resize that is stored during a bootstrap waits for it${isDaemonReplaced ? ', even with the next daemon' : ''}`, async () => {
    const world = await usedWorld({ size: 5 });
    world.store.refusesCommands = true;
    world.daemons.order(world.daemonPlace, { type: 'cluster.scale', size: 7 });
    for (const taskId of tasksOf(world)) world.kill(taskId);
    await reach(world, () => world.eventsOf('etcd.bootstrapping').length === 2);
    // The first election takes longer than the launch of two more containers.
    const initial = tasksOf(world);
    for (const taskId of initial) world.etcd.frozen.add(taskId);
    world.store.refusesCommands = false;
    await reach(world, () => world.store.commands.size === 7);
    if (isDaemonReplaced) world.killDaemon();
    world.restartDaemon();
    await world.run(6_000);
    world.etcd.frozen.clear();
    world.reconsider();
    await reach(world, () => world.truth()?.members.filter(({ isLearner }) => !isLearner).length === 7);
    assert.deepEqual(new Set(world.eventsOf('etcd.bootstrapping').map(({ fields }) => fields.size)), new Set([5]));
    assert.deepEqual(tasksOf(world).slice(0, 5), initial);
    world.end();
  });

test('a recovered member whose etcd dies before the daemon has seen it lead is polled again', async () => {
  const world = await usedWorld({ size: 5, onQuorumLoss: 'ask' });
  const source = world.leader;
  const kept = [source, tasksOf(world).find((taskId) => taskId !== source)];
  for (const taskId of tasksOf(world)) if (!kept.includes(taskId)) world.kill(taskId);
  await reach(world, () => readQuorumLoss(world) !== undefined);
  world.daemons.order(world.daemonPlace, { type: 'etcd.recover', taskId: source });
  const daemon = world.daemons.actorOf(world.daemonPlace);
  await reach(world, () => daemon.getSnapshot().context.listed.length === 1);
  daemon.send({ type: 'container.died', taskId: source, service: 'etcd' });
  world.etcd.restart(source);
  await assertKept(world, source);
});
