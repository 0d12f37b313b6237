/** Kernels outlive Jupyter, are fenced with their container, and are waited for before a planned removal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KernelPlacement } from '../../../src/domain/jupyter/kernels.ts';
import { initialSpec } from '../../../src/sim/daemons.ts';
import type { SimKernel } from '../../../src/sim/kernels.ts';
import { SimWorld } from '../../../src/sim/world.ts';

const seeds = [1, 2, 3];

async function until(world: SimWorld, isDone: () => boolean, withinMs = 150_000): Promise<void> {
  const story = (): string => world.story.map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`).join('\n');
  if (!(await world.run(withinMs, isDone))) assert.fail(`${world.violations[0] ?? world.failedCheck() ?? 'timed out'}\n${story()}`);
}

async function started(seed: number, placement: KernelPlacement, size = 3): Promise<SimWorld> {
  const world = new SimWorld({ seed, size, agents: 5, placement });
  world.kernels.cellRate = 0;
  world.startDaemon();
  await until(world, () => world.isHealthy());
  await world.run(6_000);
  return world;
}

const kernelOf = (world: SimWorld, id = 'a'): SimKernel =>
  world.kernels.running.find((kernel) => kernel.id === id) ?? assert.fail(`the kernel ${id} does not run`);

/** Starts a cell, and returns its kernel and the time at which it ends. */
function runCell(world: SimWorld, forMs: number, kernel = kernelOf(world)): { kernel: SimKernel; endMs: number } {
  const endMs = world.clock.now() + forMs;
  Object.assign(kernel, { cells: 7, busyUntilMs: endMs });
  return { kernel, endMs };
}

const sendCommand = (world: SimWorld, event: Parameters<SimWorld['daemons']['order']>[1]): void =>
  assert.ok(world.daemons.order(world.daemonPlace, event));

async function isCarriedOver(world: SimWorld, { id, host }: SimKernel, withinMs?: number): Promise<void> {
  await until(world, () => !host.alive, withinMs);
  await until(world, () => world.kernels.running.some((kernel) => kernel.id === id));
  assert.equal(kernelOf(world, id).cells, 7);
}

test('kernels survive a killed Jupyter and a killed daemon', async () => {
  for (const seed of seeds) {
    const world = await started(seed, 'leader');
    const before = world.kernels.running;
    assert.deepEqual(new Set(before.map(({ host }) => host.taskId)), new Set([world.leader]));
    world.containers.killJupyter(world.leader ?? '');
    world.killDaemon();
    world.restartDaemon();
    await until(world, () => world.isHealthy());
    assert.ok(before.every((kernel) => kernelOf(world, kernel.id) === kernel));
    world.end();
  }
});

test('after a leader kill, spread kernels survive, and the next Jupyter starts with a roster that lacks the dead leader', async () => {
  for (const seed of seeds) {
    const world = await started(seed, 'spread');
    const leader = world.leader ?? '';
    const before = world.kernels.running.filter(({ host }) => host.taskId !== leader);
    assert.equal(before.length, 3);
    world.kill(leader);
    await until(world, () => world.containers.living.some(({ jupyter }) => jupyter === 'up'));
    const hosts = world.containers.living.flatMap(({ roster, jupyter }) => (jupyter === 'up' ? (roster?.hosts ?? []) : []));
    assert.deepEqual([hosts.length, hosts.some(({ taskId }) => taskId === leader)], [2, false]);
    await until(world, () => world.isHealthy());
    assert.ok(before.every((kernel) => kernelOf(world, kernel.id) === kernel));
    world.end();
  }
});

test('a partitioned container stops its kernels before their replacements start, and resumes them after a short partition', async () => {
  for (const seed of seeds) {
    const world = await started(seed, 'leader');
    const kernel = kernelOf(world);
    const cut = (): void => {
      world.network.cut(kernel.host.agentId);
      world.reconsider();
    };
    // The short partition lasts about as long as the simulated Mesos waits for an agent by default.
    world.mesos.agentTimeoutsMs.set(kernel.host.agentId, 10_000);
    cut();
    // The expiry of a lease is no event, so without one the clock may stop before it.
    world.clock.setTimeout(() => undefined, 3_090);
    await until(world, () => world.kernels.running.length === 0, 3_100);
    await world.run(2_000);
    world.healAll();
    await until(world, () => world.isHealthy());
    assert.equal(kernelOf(world), kernel);
    await world.run(10_000);
    cut();
    await until(world, () => world.kernels.running.some((other) => other.id === kernel.id && other !== kernel), 20_000);
    assert.ok(kernel.host.alive);
    world.healAll();
    await until(world, () => world.isHealthy());
    world.end();
  }
});

test('a drain names a busy kernel, waits for it across a daemon restart, and carries its variables over', async () => {
  for (const seed of seeds) {
    const world = await started(seed, 'leader');
    const { kernel, endMs } = runCell(world, 120_000);
    sendCommand(world, { type: 'agent.drain', hostname: kernel.host.agentId });
    await until(world, () => world.eventsOf('kernel.awaited').length > 0);
    assert.deepEqual(world.eventsOf('kernel.awaited')[0]?.fields.kernels, ['a.ipynb']);
    world.killDaemon();
    world.restartDaemon();
    await isCarriedOver(world, kernel);
    assert.ok(world.clock.now() > endMs);
    assert.deepEqual(world.eventsOf('kernel.interrupted'), []);
    world.end();
  }
});

test('a drain interrupts a kernel after its timeout, which a restarted daemon keeps', async () => {
  const world = await started(1, 'spread');
  const { kernel } = runCell(world, 3_600_000);
  sendCommand(world, { type: 'agent.drain', hostname: kernel.host.agentId, kernelWaitMs: 20_000 });
  await until(world, () => world.eventsOf('kernel.awaited').length > 0);
  world.killDaemon();
  world.restartDaemon();
  await isCarriedOver(world, kernel, 40_000);
  assert.deepEqual(world.eventsOf('kernel.interrupted')[0]?.fields.kernels, ['a.ipynb']);
  world.end();
});

const awaited = (world: SimWorld): readonly string[] | undefined => world.eventsOf('kernel.awaited').at(-1)?.fields.kernels;
const agentOf = (world: SimWorld, { host }: SimKernel) => world.mesos.agents.get(host.agentId) ?? assert.fail('the agent is missing');
const longerThanTenMinutesMs = 660_000;

test('a drain waits without a limit for a cell, a program and a kernel that cannot be saved', async () => {
  const world = await started(1, 'leader');
  const { kernel } = runCell(world, longerThanTenMinutesMs);
  kernel.host.programs = ['make in terminal 1'];
  kernelOf(world, 'b').saveFault = 'language';
  kernelOf(world, 'c').saveFault = 'error';
  sendCommand(world, { type: 'agent.drain', hostname: kernel.host.agentId });
  await world.run(longerThanTenMinutesMs + 5_000);
  assert.deepEqual(awaited(world), ['a.ipynb', 'b.ipynb (its variables cannot be saved)', 'make in terminal 1']);
  for (const release of [() => (kernel.host.programs = []), () => (kernelOf(world, 'b').saveFault = undefined)]) {
    release();
    await world.run(60_000);
    assert.ok(kernel.host.alive);
  }
  assert.deepEqual(
    world.eventsOf('kernel.save_failed').map(({ fields }) => fields.reason),
    ['c.ipynb: error'],
  );
  kernelOf(world, 'c').saveFault = undefined;
  await isCarriedOver(world, kernel);
  assert.deepEqual([world.eventsOf('kernel.interrupted'), world.eventsOf('kernel.variables_lost')], [[], []]);
  world.end();
});

test("the timeout of one agent's drain ends no work on another", async () => {
  const world = await started(1, 'spread');
  const { kernel } = runCell(world, 3_600_000);
  sendCommand(world, { type: 'agent.drain', hostname: kernel.host.agentId });
  sendCommand(world, { type: 'agent.drain', hostname: 'another', kernelWaitMs: 1_000 });
  await world.run(30_000);
  assert.deepEqual([kernel.host.alive, world.eventsOf('kernel.interrupted')], [true, []]);
  world.end();
});

test('a repair does not wait for the work that holds up a drain', async () => {
  const world = await started(1, 'leader');
  const { kernel } = runCell(world, 3_600_000);
  sendCommand(world, { type: 'agent.drain', hostname: kernel.host.agentId });
  await until(world, () => awaited(world) !== undefined);
  const victim = world.containers.living.find((each) => each !== kernel.host && each.taskId !== world.leader) ?? assert.fail();
  world.kill(victim.taskId);
  await until(world, () => world.eventsOf('kernel.awaited').length === 2, 60_000);
  assert.deepEqual([world.containers.living.length, kernel.host.alive], [3, true]);
  world.end();
});

test('the start of a maintenance window ends work, even while the drain of another agent waits', async () => {
  const world = await started(1, 'spread');
  const [first, second] = [kernelOf(world, 'a'), kernelOf(world, 'b')];
  assert.notEqual(first.host, second.host);
  for (const kernel of [first, second]) runCell(world, 3_600_000, kernel);
  sendCommand(world, { type: 'agent.drain', hostname: first.host.agentId });
  await until(world, () => awaited(world) !== undefined);
  world.mesos.maintain(agentOf(world, second), true);
  await world.run(longerThanTenMinutesMs);
  assert.deepEqual([awaited(world), second.host.alive], [['b.ipynb'], true]);
  world.mesos.startMaintenance(agentOf(world, second));
  await isCarriedOver(world, second, 20_000);
  assert.deepEqual([world.eventsOf('kernel.interrupted').map(({ fields }) => fields.kernels), first.host.alive], [[['b.ipynb']], true]);
  world.end();
});

test('rebalancing moves the follower without work, whichever it is', async () => {
  for (const busy of [0, 1]) {
    const world = await started(1, 'leader');
    const [first = assert.fail(), second = assert.fail()] = world.containers.living.filter(({ taskId }) => taskId !== world.leader);
    // Three containers end up on two agents.
    const drained = [...world.mesos.agents.keys()].filter((id) => id !== first.agentId && id !== second.agentId);
    world.give({ ...world.commands, drained });
    await world.run(30_000);
    const { living } = world.containers;
    const crowded = living.filter(({ agentId }) => living.filter((other) => other.agentId === agentId).length > 1);
    const alone = living.find((each) => !crowded.includes(each)) ?? assert.fail();
    if (world.leader !== alone.taskId) sendCommand(world, { type: 'leader.switchover', taskId: alone.taskId, why: 'a test' });
    await until(world, () => world.leader === alone.taskId);
    const [working, free] = busy === 0 ? crowded : crowded.toReversed();
    Object.assign(working ?? assert.fail(), { programs: ['make in terminal 1'] });
    world.give({ ...world.commands, drained: [] });
    await until(world, () => free?.alive === false);
    assert.deepEqual([working?.alive, awaited(world)], [true, undefined]);
    world.end();
  }
});

test('an undrain cancels the wait, and the cell keeps running', async () => {
  const world = await started(1, 'leader');
  const { kernel, endMs } = runCell(world, 3_600_000);
  sendCommand(world, { type: 'agent.drain', hostname: kernel.host.agentId, kernelWaitMs: 20_000 });
  await until(world, () => world.eventsOf('kernel.awaited').length > 0);
  sendCommand(world, { type: 'agent.undrain', hostname: kernel.host.agentId });
  await world.run(40_000);
  assert.deepEqual([kernelOf(world) === kernel, kernel.busyUntilMs], [true, endMs]);
  world.end();
});

test('a rollout waits for a cell that outlasts its own deadline, and completes', async () => {
  const world = await started(1, 'leader');
  const { kernel, endMs } = runCell(world, 480_000);
  sendCommand(world, { type: 'rollout.start', from: initialSpec, to: { ...initialSpec, memMillis: 600_000 }, configured: initialSpec });
  await isCarriedOver(world, kernel, 600_000);
  assert.ok(world.clock.now() > endMs);
  await until(world, () => world.store.rollout?.phase === 'complete');
  world.end();
});

test('with spread placement, a larger cluster offers more hosts', async () => {
  const world = await started(1, 'leader');
  sendCommand(world, { type: 'kernels.place', placement: 'spread' });
  sendCommand(world, { type: 'cluster.scale', size: 4 });
  const roster = () => world.containers.all.get(world.leader ?? '')?.roster;
  await until(world, () => roster()?.hosts.filter(({ accepts }) => accepts).length === 4);
  assert.equal(roster()?.placement, 'spread');
  world.end();
});

test('scaling down waits for the kernels of the last container', async () => {
  let world = await started(1, 'spread', 4);
  // The last container gets a kernel only as a follower.
  for (let seed = 2; world.leader?.includes('-s3-') === true; seed += 1) {
    world.end();
    world = await started(seed, 'spread', 4);
  }
  const onLast = world.kernels.running.find(({ host }) => host.taskId.includes('-s3-')) ?? assert.fail('no kernel runs there');
  const { kernel, endMs } = runCell(world, 60_000, onLast);
  sendCommand(world, { type: 'cluster.scale', size: 3 });
  await isCarriedOver(world, kernel);
  assert.ok(world.clock.now() > endMs);
  world.end();
});
