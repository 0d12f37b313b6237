/** Faults that kill all or most etcd members, so that the cluster must be bootstrapped again or recovered. */
import { quorum } from '../../domain/etcd/membership.ts';
import type { Random } from '../random.ts';
import type { SimWorld } from '../world.ts';
import { choose, forAWhile, later, type Fault } from './fault.ts';

/** Kills all of this cluster's containers at the same instant, and returns their number. */
function killEveryContainer(world: SimWorld, why: string): number {
  const { length } = world.containers.livingOf(world.name).map(({ taskId }) => world.kill(taskId, why));
  return length;
}

function killMajority(world: SimWorld, random: Random, spared?: string): string | null {
  const voters = world.containers.livingOf(world.name).filter(({ taskId }) => world.etcd.runs(taskId));
  if (voters.length < 3) return null;
  const victims = voters
    .filter(({ taskId }) => taskId !== spared)
    .map(({ taskId }) => ({ taskId, draw: random.int(0, 1_000_000) }))
    .toSorted((a, b) => a.draw - b.draw)
    .slice(0, quorum(voters.length));
  for (const { taskId } of victims) world.kill(taskId);
  return `SIGKILL to ${victims.map(({ taskId }) => taskId).join(', ')}: no quorum is left`;
}

function followersOf(world: SimWorld): readonly string[] {
  const voters = world.etcd.voters(world.name) ?? [];
  return voters.filter((taskId) => taskId !== world.leader && world.etcd.runs(taskId));
}

export const extinctionFaults = [
  {
    name: 'kill-all',
    help: 'all containers die at once',
    strike(world) {
      const count = killEveryContainer(world, 'TASK_FAILED, killed');
      return count === 0 ? null : `SIGKILL to all ${count} containers`;
    },
  },
  {
    name: 'kill-majority',
    help: 'most containers die at once, so etcd loses its quorum',
    strike: (world, random) => killMajority(world, random),
  },
  {
    name: 'kill-etcd',
    help: 'the etcd process of one container dies',
    hasTarget: true,
    strike(world, random, target) {
      const members = world.containers.livingOf(world.name).flatMap(({ taskId }) => (world.etcd.runs(taskId) ? taskId : []));
      const taskId = choose(random, members, target?.taskId);
      if (taskId === null) return null;
      world.containers.killEtcd(taskId);
      return `SIGKILL to etcd in ${taskId}`;
    },
  },
  {
    name: 'crash-survivor',
    help: "most containers die, and a survivor's etcd process dies once or repeatedly",
    strike(world, random) {
      const did = killMajority(world, random);
      if (did === null) return null;
      const { taskId } = random.pick(world.containers.livingOf(world.name));
      const times = random.pick([1, 1, 8]);
      const crash = (): void => {
        world.log('fault', `SIGKILL to etcd in ${taskId}`);
        world.containers.killEtcd(taskId);
      };
      const firstMs = random.pick([0, random.int(1, 10_000)]);
      for (let time = 0; time < times; time += 1) later(world, crash, firstMs + time * 100);
      return did;
    },
  },
  {
    name: 'lag-member',
    help: "a follower's etcd temporarily falls behind the others",
    hasTarget: true,
    strike(world, random, target) {
      const taskId = choose(random, followersOf(world), target?.taskId);
      if (taskId === null) return null;
      const { lagging } = world.etcd;
      const forMs = forAWhile(
        world,
        random,
        [5_000, 40_000],
        () => lagging.add(taskId),
        () => lagging.delete(taskId),
      );
      return { did: `for ${forMs} ms ${taskId} receives only the entries that the quorum needs it for`, forMs };
    },
  },
  {
    name: 'restart-lagging-survivors',
    help: "a follower lags, then most containers die, and every survivor's etcd restarts",
    strike(world, random) {
      const taskId = choose(random, followersOf(world), undefined);
      if (taskId === null) return null;
      world.etcd.lagging.add(taskId);
      const fail = (): void => {
        world.etcd.lagging.delete(taskId);
        const did = killMajority(world, random, taskId);
        if (did === null) return world.etcd.reconsider();
        world.log('fault', `${did}, and etcd restarts in the others`);
        for (const survivor of world.containers.livingOf(world.name)) world.etcd.restart(survivor.taskId);
      };
      later(world, fail, random.int(2_000, 8_000));
      return `${taskId} begins to lag`;
    },
  },
  {
    name: 'interrupt-recovery',
    help: 'most containers die, the recovery is slow, and the daemon dies meanwhile',
    strike(world, random) {
      const did = killMajority(world, random);
      if (did === null) return null;
      world.containers.slowRebuildMs = random.int(1_000, 30_000);
      later(
        world,
        () => {
          world.log('fault', 'SIGKILL to the daemon');
          world.killDaemon();
          world.restartDaemon();
        },
        random.int(1, 10_000),
      );
      return did;
    },
  },
  {
    name: 'power-loss',
    help: 'daemon, gateways and all containers die at once; the infra etcd keeps its data',
    strike(world, random) {
      const count = killEveryContainer(world, 'TASK_FAILED, the machine rebooted');
      if (count === 0) return null;
      for (const place of world.daemons.places) world.daemons.kill(place);
      for (const gateway of world.gateways) gateway.kill();
      const afterMs = random.int(1, 8_000);
      world.clock.setTimeout(() => {
        for (const gateway of world.gateways) gateway.start();
        world.restartDaemon();
      }, afterMs);
      return {
        did: `the power is lost: daemon, gateways and ${count} containers die; all is started again after ${afterMs} ms`,
        forMs: afterMs,
      };
    },
  },
  {
    name: 'remove-framework',
    help: 'the framework is torn down manually, which kills its tasks',
    strike(world) {
      if (!world.mesos.removeFramework(world.store.frameworkId)) return null;
      return `the framework ${String(world.store.frameworkId)} is removed from Mesos by hand`;
    },
  },
] as const satisfies readonly Fault[];
