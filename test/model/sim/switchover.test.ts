/** Switchovers, and the history that the daemons derive from them and from faults. The world checks its invariants after every event. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterActor } from '../../../src/daemon/cluster-logic.ts';
import type { DaemonContext } from '../../../src/daemon/context.ts';
import { switchover } from '../../../src/daemon/features/switchover.ts';
import { watchFailovers } from '../../../src/inspector/failovers/watch.ts';
import { withFailovers, type Failover } from '../../../src/domain/monitoring/failovers.ts';
import type { RegentEvent } from '../../../src/domain/events/catalog.ts';
import type { ClusterContext } from '../../../src/machines/cluster/context.ts';
import { createDiskGuard } from '../../../src/machines/cluster/disk-guard.ts';
import { switchoverObstacle } from '../../../src/machines/cluster/switchover.ts';
import { loseHost } from '../../../src/sim/faults/hosts.ts';
import { SimWorld } from '../../../src/sim/world.ts';

class Site {
  readonly world: SimWorld;
  history: readonly Failover[] = [];

  constructor(seed: number, agents: number) {
    const watch = (actor: ClusterActor): void =>
      watchFailovers(actor, {
        now: () => this.world.clock.now(),
        refusingSinceMs: () => undefined,
        onFailover: (failover) => (this.history = withFailovers(this.history, [failover])),
      });
    const inspect = (_: unknown, actor: () => ClusterActor): (() => void) => {
      queueMicrotask(() => watch(actor()));
      return () => undefined;
    };
    this.world = new SimWorld({ seed, size: 3, agents, standbys: 2, inspect });
  }

  get leader(): string {
    return this.world.leader ?? assert.fail('no leader');
  }

  get followers(): readonly string[] {
    return this.world.containers.living.map(({ taskId }) => taskId).filter((taskId) => taskId !== this.leader);
  }

  get actor(): ClusterActor {
    return this.world.daemons.actorOf(this.world.daemonPlace ?? '') ?? assert.fail('no daemon');
  }

  get context(): ClusterContext {
    return this.actor.getSnapshot().context;
  }

  /** Calls the active daemon's handler of `POST /v1/switchover`. */
  async request(body: { candidate?: string; leader?: string }, fullDisks: readonly string[] = []): Promise<{ epoch: number }> {
    let handler: (given: typeof body) => Promise<{ epoch: number }> = () => assert.fail('no handler');
    await switchover({
      api: { handle: (_: unknown, given: typeof handler) => (handler = given) },
      actor: this.actor,
      status: () => ({ containers: this.world.containers.living.map(({ taskId }) => ({ taskId, name: taskId })) }),
      onEvent: () => () => undefined,
      onFullDisk: new Set(fullDisks),
    } as unknown as DaemonContext);
    const [response] = await Promise.all([handler(body), this.settle()]);
    return response;
  }

  agentOf(taskId: string): string {
    return Object.values(this.context.reports).find((report) => report.taskId === taskId)?.hostname ?? assert.fail(taskId);
  }

  switchOver(taskId: string | null): void {
    this.world.daemons.order(this.world.daemonPlace, { type: 'leader.switchover', taskId, why: 'asked' });
  }

  async reach(isReached: () => boolean): Promise<void> {
    if (await this.world.run(120_000, isReached)) return;
    assert.fail([...this.world.story.map(({ atMs, sentence }) => `${Math.round(atMs)} ${sentence}`), ...this.world.violations].join('\n'));
  }

  async settle(): Promise<void> {
    await this.world.run(3_000);
    await this.reach(() => this.world.isHealthy());
    await this.world.run(3_000);
  }
}

async function simulate(scenario: (site: Site, world: SimWorld) => Promise<void>, agents = 3): Promise<void> {
  for (let seed = 1; seed <= 2; seed += 1) {
    const site = new Site(seed, agents);
    try {
      site.world.startDaemon();
      await site.settle();
      assert.deepEqual(site.history, [], 'the first start is no failover');
      await scenario(site, site.world);
      assert.deepEqual(site.world.violations, []);
    } finally {
      site.world.end();
    }
  }
}

test('a switchover moves Jupyter to the candidate, and replaces neither a container nor a kernel', () =>
  simulate(async (site, world) => {
    const [kernels, containers] = [world.kernels.running, world.containers.living];
    assert.notEqual(kernels.length, 0);
    for (const index of [0, 1, 1]) {
      const [from, to = ''] = [site.leader, site.followers[index]];
      const askedMs = world.clock.now();
      site.switchOver(to);
      await site.reach(() => site.context.route.container === to);
      const { atMs, downtimeMs, ...entry } = site.history.at(-1) ?? assert.fail();
      assert.partialDeepStrictEqual(entry, {
        kind: 'switchover',
        from: { taskId: from, agent: site.agentOf(from) },
        to: { taskId: to, agent: site.agentOf(to) },
        causeCode: 'leader.transferring',
        isLowerBound: false,
      });
      assert.ok(atMs >= askedMs && downtimeMs > 0 && downtimeMs === Math.round(world.clock.now() - atMs), `${downtimeMs} ms`);
      await site.settle();
    }
    assert.equal(site.history.length, 3);
    assert.deepEqual(world.containers.living, containers);
    assert.ok(kernels.every((kernel) => world.kernels.running.includes(kernel)));
  }));

test('the leader, an unknown task and an unresponsive follower are refused, and the other follower is chosen by default', () =>
  simulate(async (site, world) => {
    const { leader } = site;
    const [frozen = '', other = ''] = site.followers;
    world.containers.freeze(frozen, true);
    world.reconsider();
    await site.reach(() => !site.context.healthy.includes(frozen));
    const refusals = {
      [leader]: /^sim-0 is the leader already/,
      nobody: /^nobody is not a voting member/,
      [frozen]: /^sim-\d is not healthy/,
    };
    for (const [taskId, reason] of Object.entries(refusals)) {
      assert.match(switchoverObstacle(site.context, taskId) ?? '', reason);
      site.switchOver(taskId);
    }
    assert.deepEqual(world.eventsOf('leader.transferring'), []);
    site.switchOver(null);
    await site.reach(() => site.context.route.container === other);
  }));

test('a request that is repeated after it has taken effect succeeds, and moves nothing', () =>
  simulate(async (site, world) => {
    const [leader, candidate = '', other = ''] = [site.leader, ...site.followers];
    await site.request({ candidate, leader });
    for (const body of [{ candidate, leader }, { leader }])
      assert.equal((await site.request(body)).epoch, site.context.route.epoch - 1, 'the client waits for a later epoch');
    assert.deepEqual([site.leader, world.eventsOf('leader.transferring').length], [candidate, 1]);
    await assert.rejects(site.request({ candidate: other, leader }), /the leader has changed/);
  }));

test('a container on a full disk is refused, and never chosen by default', () =>
  simulate(async (site) => {
    for (const index of [0, 1]) {
      const [full = '', other] = [site.followers[index], site.followers[1 - index]];
      await site.request({}, [full]);
      assert.equal(site.leader, other);
    }
    const [candidate = ''] = site.followers;
    await assert.rejects(site.request({ candidate }, [candidate]), /is on a full disk/);
    await assert.rejects(site.request({}, site.followers), /is on a full disk/);
  }));

test('the disk guard reports a move that the statechart would drop, and a deferred eviction too', () =>
  simulate(async (site) => {
    const { leader, followers, context } = site;
    const events: RegentEvent[] = [];
    const snapshot = { context: { ...context, size: 5 }, hasTag: (tag: string) => tag === 'managing', can: () => false };
    const guard = createDiskGuard({ getSnapshot: () => snapshot, send: () => undefined }, 1e9, (event) => events.push(event));
    const usages = [{ id: leader, freeBytes: 0, writtenBytes: 1e9 }, ...followers.map((id) => ({ id, freeBytes: 9e9, writtenBytes: 0 }))];
    guard(usages);
    guard(usages);
    assert.partialDeepStrictEqual(events, [
      { code: 'disk.eviction_deferred' },
      { code: 'disk.move_deferred', fields: { reason: 'a planned change is in progress' } },
    ]);
    assert.equal(events.length, 2);
  }));

test('a drain is a switchover with its reason, and a container on the drained agent is no candidate', () =>
  simulate(async (site, world) => {
    const { leader } = site;
    const agent = site.agentOf(leader);
    world.give({ ...world.commands, drained: [agent] });
    await site.reach(() => site.history.length > 0);
    assert.match(switchoverObstacle(site.context, leader) ?? '', /is about to be removed/);
    await site.reach(() => world.containers.living.every(({ taskId }) => taskId !== leader));
    world.give({ ...world.commands, drained: [] });
    await site.settle();
    assert.deepEqual(
      site.history.map(({ kind, cause }) => [kind, cause.endsWith(`${agent} is drained`)]),
      [['switchover', true]],
    );
  }, 4));

test("an operator's switchover does not interrupt a drain's wait for a cell", () =>
  simulate(async (site, world) => {
    world.kernels.cellRate = 0;
    for (const kernel of world.kernels.running) kernel.busyUntilMs = world.clock.now() + 60_000;
    world.give({ ...world.commands, drained: [site.agentOf(site.leader)] });
    await site.reach(() => world.eventsOf('kernel.awaited').length > 0);
    site.switchOver(null);
    await world.run(10_000);
    assert.deepEqual([world.eventsOf('leader.transferring').length, world.eventsOf('kernel.awaited').length], [1, 1]);
  }, 4));

test('the cluster recovers if the daemon, the leader or the candidate dies at any point of a switchover', () =>
  simulate(async (site, world) => {
    for (const afterMs of [0, 10, 200, 600])
      for (const victim of ['daemon', 'leader', 'candidate'] as const) {
        const [leader, candidate = ''] = [site.leader, ...site.followers];
        site.switchOver(candidate);
        await world.run(afterMs);
        if (victim === 'daemon') world.killDaemon();
        else world.kill({ leader, candidate }[victim]);
        world.restartDaemon();
        await site.settle();
      }
  }));

test('a killed leader is a failover, a killed Jupyter a restart, and a killed follower or daemon nothing', () =>
  simulate(async (site, world) => {
    const { leader } = site;
    world.kill(site.followers[0] ?? '');
    await site.settle();
    world.killDaemon();
    world.restartDaemon();
    await site.settle();
    world.containers.killJupyter(leader);
    await site.settle();
    world.kill(leader, 'TASK_FAILED, out of memory');
    await site.settle();
    assert.deepEqual(
      site.history.map(({ kind, from, isLowerBound }) => [kind, from.taskId, isLowerBound]),
      [
        ['restart', leader, false],
        ['failover', leader, false],
      ],
    );
    assert.match(site.history[1]?.cause ?? '', /out of memory/);
  }));

test("a standby records the loss of the active daemon's host, with a lower bound of the downtime", () =>
  simulate(async (site, world) => {
    const { leader } = site;
    const agent = site.agentOf(leader);
    const cutMs = world.clock.now();
    const roles = { activeDaemon: true, leadingMaster: true, storeLeader: true };
    loseHost(world, world.random, world.containers.all.get(leader)?.agentId ?? '', 'power cut', roles);
    await site.reach(() => site.history.length > 0);
    await world.run(20_000);
    const [{ atMs, cause, ...entry } = assert.fail(), ...others] = site.history;
    assert.partialDeepStrictEqual(entry, { kind: 'failover', from: { taskId: leader, agent }, isLowerBound: true });
    assert.ok(atMs >= cutMs && cause.includes(leader), cause);
    assert.deepEqual(others, []);
  }));
