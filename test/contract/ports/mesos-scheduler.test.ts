/** Contract tests of `MesosScheduler`. The same cases run against the adapter with the embedded master, and against the simulated one. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { createMesosScheduler } from '../../../src/adapters/mesos/scheduler.ts';
import type { SubscriptionEvent, TaskStatusUpdate } from '../../../src/domain/mesos/observations.ts';
import type { PlacementOffer } from '../../../src/domain/mesos/placement.ts';
import { nodeTaskInfo } from '../../../src/domain/mesos/task-info.ts';
import type { MesosScheduler, MesosSubscription } from '../../../src/ports/mesos.ts';
import { SimContainers } from '../../../src/sim/containers.ts';
import { SimEtcd } from '../../../src/sim/etcd.ts';
import { SimMesos } from '../../../src/sim/mesos.ts';
import { Network } from '../../../src/sim/network.ts';
import { Random } from '../../../src/sim/random.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';
import { Cluster } from '../mesos/cluster.ts';
import { pass, passUntil } from './virtual-time.ts';

/** A master with one agent, which has two CPUs and 2,048 MiB. */
interface World {
  /** Creates a new daemon's scheduler. */
  daemon(): MesosScheduler;
  /** Crashes all containers. */
  crashContainers(): void;
  /** Kills the agent's process, but not its containers. The master marks it unreachable within a few seconds. */
  killAgent(): Promise<void>;
  startAgent(): Promise<void>;
  until<T>(promise: Promise<T>): Promise<T>;
  pass(ms: number): Promise<void>;
  close(): Promise<void>;
}

const agentCpusMillis = 2_000;
const agentMemMillis = 2_048_000;
const need = { cpusMillis: 500, memMillis: 512_000 };
const capacity = { cpusMillis: agentCpusMillis, memMillis: agentMemMillis };
/** Longer than a master's allocation interval, including a brief offer filter. */
const quietMs = 3_000;

/** A subscription that records its events. */
class Framework {
  readonly port: MesosScheduler;
  readonly events: SubscriptionEvent[] = [];
  readonly #world: World;
  #subscription: MesosSubscription | null = null;
  /** The ids of offers that have not been used, declined or rescinded. */
  readonly #open = new Set<string>();
  #seen = 0;

  constructor(world: World) {
    this.#world = world;
    this.port = world.daemon();
  }

  /** Resolves with the framework's id. */
  async subscribe(frameworkId: string | null = null): Promise<string> {
    this.#open.clear();
    this.#subscription = this.port.subscribe({ frameworkId }, (event) => {
      this.events.push(event);
      if (event.type === 'mesos.offers') for (const { offerId } of event.offers) this.#open.add(offerId);
      if (event.type === 'mesos.rescind') this.#open.delete(event.offerId);
    });
    return (await this.next('mesos.subscribed')).frameworkId;
  }

  send(...command: Parameters<MesosSubscription['send']>): void {
    this.#subscription?.send(...command);
  }

  close(): void {
    this.#subscription?.close();
  }

  /** Makes `next` skip the events received so far. */
  skipEvents(): void {
    this.#seen = this.events.length;
  }

  /** Waits for the next matching event after the one that was last returned. */
  async next<T extends SubscriptionEvent['type']>(
    type: T,
    matches: (event: Extract<SubscriptionEvent, { type: T }>) => boolean = () => true,
  ): Promise<Extract<SubscriptionEvent, { type: T }>> {
    for (let leftMs = 10_000; leftMs > 0; leftMs -= 50) {
      const at = this.events.findIndex(
        (event, k) => k >= this.#seen && event.type === type && matches(event as Extract<SubscriptionEvent, { type: T }>),
      );
      if (at >= 0) {
        this.#seen = at + 1;
        return this.events[at] as Extract<SubscriptionEvent, { type: T }>;
      }
      await this.#world.pass(50);
    }
    return assert.fail(`no ${type} came, but ${JSON.stringify(this.events.slice(this.#seen))}`);
  }

  async offer(): Promise<PlacementOffer> {
    const { offers } = await this.next('mesos.offers');
    return offers[0] ?? assert.fail('an empty list of offers');
  }

  async update(taskId: string, ...phases: readonly TaskStatusUpdate['phase'][]): Promise<TaskStatusUpdate> {
    return (await this.next('mesos.update', ({ news }) => news.taskId === taskId && phases.includes(news.phase))).news;
  }

  async launch(taskId: string, offer: PlacementOffer): Promise<void> {
    this.#open.delete(offer.offerId);
    await this.#world.until(
      this.port.launch(
        offer.offerId,
        nodeTaskInfo({
          taskId,
          agentId: offer.agentId,
          clusterName: 'contract',
          image: 'regent-node:latest',
          containerizer: 'docker',
          network: 'calico-net',
          authorizedKey: 'ssh-ed25519 AAAA',
          storagePath: '/tmp',
          ...need,
        }),
      ),
    );
  }

  /** Declines the outstanding offers, and returns a new offer of the resources that are free now. */
  async freshOffer(): Promise<PlacementOffer> {
    this.skipEvents();
    if (this.#open.size > 0) this.send({ type: 'offers.decline', offerIds: [...this.#open], refuseSeconds: 0 });
    this.#open.clear();
    this.send({ type: 'offers.revive' });
    return this.offer();
  }

  /** Waits until all of the agent's resources are offered. Those of a terminated task take a moment to become free. */
  async awaitFullCapacity(): Promise<void> {
    for (let tries = 0; ; tries += 1) {
      const offered = amounts(await this.freshOffer());
      if (offered.cpusMillis === capacity.cpusMillis && offered.memMillis === capacity.memMillis) return;
      assert.ok(tries < 100, JSON.stringify(offered));
      await this.#world.pass(100);
    }
  }
}

const amounts = ({ cpusMillis, memMillis }: PlacementOffer): typeof need => ({ cpusMillis, memMillis });
const code =
  (...wanted: readonly string[]) =>
  (error: unknown): boolean =>
    wanted.includes((error as { code?: string }).code ?? '');

function cases(makeWorld: () => Promise<World>): void {
  let world: World;
  let framework: Framework;
  let frameworkId: string;
  before(async () => {
    world = await makeWorld();
    framework = new Framework(world);
  });
  after(() => world.close());

  test('a call without a subscription is refused or does not arrive', async () => {
    await assert.rejects(world.until(framework.port.kill('t0', null)), code('REGENT_MESOS_REFUSED', 'REGENT_MESOS_UNREACHABLE'));
  });

  test('a new framework gets an id, and is offered all free resources', async () => {
    frameworkId = await framework.subscribe();
    assert.notEqual(frameworkId, '');
    assert.deepEqual(amounts(await framework.offer()), capacity);
  });

  test('a launched task gets an address, and the remaining resources are offered again', async () => {
    await framework.launch('t1', await framework.freshOffer());
    const update = await framework.update('t1', 'running');
    assert.match(update.address ?? '', /^\d+\.\d+\.\d+\.\d+$/);
    assert.match(update.why, /^TASK_RUNNING/);
    assert.deepEqual(amounts(await framework.freshOffer()), {
      cpusMillis: agentCpusMillis - need.cpusMillis,
      memMillis: agentMemMillis - need.memMillis,
    });
  });

  test('a task that is launched on a used offer fails at once', async () => {
    const offer = await framework.freshOffer();
    await framework.launch('t2', offer);
    await framework.update('t2', 'running');
    await framework.launch('t3', offer);
    assert.match((await framework.update('t3', 'ended')).why, /REASON_INVALID_OFFERS/);
  });

  test('reconciliation reports running tasks, and an unknown task as unknown or gone', async () => {
    const { agentId } = await framework.freshOffer();
    framework.send({ type: 'tasks.reconcile', tasks: [{ taskId: 't1', agentId }] });
    assert.match((await framework.update('t1', 'running')).address ?? '', /\./);
    framework.send({ type: 'tasks.reconcile', tasks: [{ taskId: 'never', agentId }] });
    // Mesos reports TASK_GONE for a task that a known agent does not have, and TASK_UNKNOWN if the agent is unknown too.
    await framework.update('never', 'unknown', 'ended');
    framework.skipEvents();
    framework.send({ type: 'tasks.reconcile', tasks: [] });
    await framework.update('t1', 'running');
    framework.skipEvents();
    framework.send({ type: 'tasks.reconcile', tasks: [] });
    await framework.update('t2', 'running');
  });

  test('a kill terminates a task, and is harmless for a terminated or unknown one', async () => {
    await world.until(framework.port.kill('t2', null));
    assert.match((await framework.update('t2', 'ended')).why, /^TASK_/);
    await world.until(framework.port.kill('t2', null));
    await world.until(framework.port.kill('never', null));
    assert.deepEqual(amounts(await framework.freshOffer()), {
      cpusMillis: agentCpusMillis - need.cpusMillis,
      memMillis: agentMemMillis - need.memMillis,
    });
  });

  test('declined resources are not offered again until a revive', async () => {
    const { offerId } = await framework.freshOffer();
    const before = framework.events.length;
    framework.send({ type: 'offers.decline', offerIds: [offerId], refuseSeconds: 3_600 });
    await world.pass(quietMs);
    assert.deepEqual(
      framework.events.slice(before).filter(({ type }) => type === 'mesos.offers'),
      [],
    );
    await framework.freshOffer();
  });

  test('a suppressed framework gets no offers', async () => {
    const { offerId } = await framework.freshOffer();
    framework.send({ type: 'offers.suppress' });
    framework.send({ type: 'offers.decline', offerIds: [offerId], refuseSeconds: 0 });
    await world.pass(500);
    const before = framework.events.length;
    await world.pass(quietMs);
    assert.deepEqual(
      framework.events.slice(before).filter(({ type }) => type === 'mesos.offers'),
      [],
    );
    await framework.freshOffer();
  });

  test('subscribing with the same id disconnects the other daemon, and the tasks keep running', async () => {
    const second = new Framework(world);
    framework.skipEvents();
    assert.equal(await second.subscribe(frameworkId), frameworkId);
    assert.match((await framework.next('mesos.error')).message, /failed over/i);
    await assert.rejects(world.until(framework.port.kill('t1', null)), code('REGENT_MESOS_REFUSED', 'REGENT_MESOS_UNREACHABLE'));
    second.send({ type: 'tasks.reconcile', tasks: [] });
    await second.update('t1', 'running');
    framework = second;
    assert.deepEqual(amounts(await framework.freshOffer()), {
      cpusMillis: agentCpusMillis - need.cpusMillis,
      memMillis: agentMemMillis - need.memMillis,
    });
  });

  test('the tasks of a lost agent are unreachable, and run again when it returns', async () => {
    framework.skipEvents();
    await world.killAgent();
    assert.match((await framework.update('t1', 'unreachable')).why, /^TASK_UNREACHABLE/);
    await world.startAgent();
    await framework.update('t1', 'running');
  });

  test('a crashed container fails its task, and its resources are offered again', async () => {
    framework.skipEvents();
    world.crashContainers();
    assert.match((await framework.update('t1', 'ended')).why, /^TASK_FAILED/);
    await framework.awaitFullCapacity();
  });

  test('a resubscribed framework does not receive acknowledged updates again', async () => {
    framework.close();
    const { length } = framework.events;
    await world.pass(500);
    assert.equal(framework.events.length, length, 'a closed subscription receives no events');
    const again = new Framework(world);
    assert.equal(await again.subscribe(frameworkId), frameworkId);
    await again.offer();
    assert.deepEqual(
      again.events.filter((event) => event.type === 'mesos.update' && event.news.taskId === 't2'),
      [],
    );
    framework = again;
  });

  test('a teardown removes the framework and its tasks, and its id cannot be reused', async () => {
    await framework.launch('t4', await framework.freshOffer());
    await framework.update('t4', 'running');
    await world.until(framework.port.teardown());
    await framework.next('mesos.disconnected');
    const late = new Framework(world);
    late.port.subscribe({ frameworkId }, (event) => late.events.push(event));
    assert.match((await late.next('mesos.error')).message, /removed/i);
    const other = new Framework(world);
    assert.notEqual(await other.subscribe(), frameworkId);
    await other.awaitFullCapacity();
    other.close();
  });
}

async function simulated(): Promise<World> {
  const clock = new VirtualClock();
  const random = new Random(1);
  const network = new Network(clock, random);
  const containers = new SimContainers(
    clock,
    random,
    network,
    new SimEtcd(clock, random, network, {
      bootstrapping: () => undefined,
      rebuilding: () => undefined,
      restored: () => undefined,
      beforeChange: () => undefined,
      memberStarted: () => undefined,
    }),
    {
      jupyterStarted: () => undefined,
      strayEnded: () => undefined,
      hostsWritten: () => undefined,
    },
  );
  const mesos = new SimMesos(clock, random, network, containers, { launching: () => undefined });
  mesos.addAgent('agent1', agentCpusMillis, agentMemMillis);
  const agentIs = async (isUp: boolean): Promise<void> => {
    for (const agent of mesos.agents.values()) agent.isUp = isUp;
    mesos.reconsider();
  };
  let daemons = 0;
  return {
    daemon: () => mesos.scheduler(`daemon-${++daemons}`),
    crashContainers: () => {
      for (const { taskId } of containers.living) if (containers.kill(taskId)) mesos.containerEnded(taskId, 'TASK_FAILED, killed');
    },
    killAgent: () => agentIs(false),
    startAgent: () => agentIs(true),
    until: (promise) => passUntil(clock, promise),
    pass: (ms) => pass(clock, ms),
    close: async () => undefined,
  };
}

async function embedded(): Promise<World> {
  const cluster = await Cluster.start({
    agentLostAfterMs: 1_000,
    resources: `cpus:${agentCpusMillis / 1_000};mem:${agentMemMillis / 1_000}`,
  });
  const daemons: MesosScheduler[] = [];
  return {
    daemon: () => {
      const daemon = createMesosScheduler({
        masters: cluster.url,
        framework: {
          user: 'root',
          name: 'contract',
          failover_timeout: 3_600,
          checkpoint: true,
          roles: ['*'],
          capabilities: [{ type: 'MULTI_ROLE' }, { type: 'PARTITION_AWARE' }, { type: 'RESERVATION_REFINEMENT' }],
        },
      });
      daemons.push(daemon);
      return daemon;
    },
    crashContainers: () => cluster.docker.killAll(),
    killAgent: () => cluster.killAgent(),
    startAgent: () => cluster.startAgent(),
    until: (promise) => promise,
    pass: (ms) => pause(ms),
    close: async () => {
      await Promise.all(daemons.map((daemon) => daemon.close()));
      await cluster.end();
    },
  };
}

describe('the simulated Mesos', () => cases(simulated));
describe('the Mesos client with the embedded master', () => cases(embedded));
