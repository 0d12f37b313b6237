/** Faults of containers, their processes and the share. */
import { anyAgent, anyMember, choose, forAWhile, later, type Fault } from './fault.ts';

export const containerFaults = [
  {
    name: 'kill-follower',
    help: "a follower's container dies",
    hasTarget: true,
    strike(world, random, target) {
      const victim = anyMember(world, random, target, world.leader);
      if (victim === null) return null;
      world.kill(victim);
      return `SIGKILL to ${victim}`;
    },
  },
  {
    name: 'kill-leader',
    help: "the leader's container dies",
    strike(world) {
      const { leader } = world;
      if (leader === null || !world.canLose(leader)) return null;
      world.kill(leader);
      return `SIGKILL to the leader ${leader}`;
    },
  },
  {
    name: 'kill-jupyter',
    help: 'Jupyter dies, but its container keeps running',
    strike(world) {
      const { leader } = world;
      if (leader === null) return null;
      world.containers.killJupyter(leader);
      return `SIGKILL to Jupyter on ${leader}`;
    },
  },
  {
    name: 'stray-jupyter',
    help: 'Jupyter is started manually on a follower',
    hasTarget: true,
    strike(world, random, target) {
      const others = world.containers.living.map(({ taskId }) => taskId).filter((taskId) => taskId !== world.leader);
      const victim = choose(random, others, target?.taskId);
      if (victim === null) return null;
      world.containers.startStrayJupyter(victim);
      return `Jupyter is started by hand on ${victim}`;
    },
  },
  {
    name: 'broken-jupyter',
    help: 'Jupyter dies and temporarily fails to start in every container',
    strike(world, random) {
      const { leader } = world;
      if (leader === null || world.containers.brokenJupyter !== null) return null;
      const forMs = forAWhile(
        world,
        random,
        [2_000, 40_000],
        () => (world.containers.brokenJupyter = 'everywhere'),
        () => (world.containers.brokenJupyter = null),
      );
      world.containers.killJupyter(leader);
      return { did: `SIGKILL to Jupyter on ${leader}; every start fails for ${forMs} ms`, forMs };
    },
  },
  {
    name: 'broken-jupyter-here',
    help: 'Jupyter dies and never starts again in that container',
    strike(world) {
      const { leader } = world;
      if (leader === null || world.containers.brokenJupyter !== null) return null;
      world.containers.brokenJupyter = leader;
      world.containers.killJupyter(leader);
      // A leader that does not serve yet has a standby instead.
      const container = world.containers.all.get(leader);
      if (container?.jupyter === 'warm') container.jupyter = 'down';
      return `SIGKILL to Jupyter on ${leader}, where it cannot start again`;
    },
  },
  {
    name: 'freeze',
    help: 'a container freezes temporarily',
    hasTarget: true,
    strike(world, random, target) {
      const victim = anyMember(world, random, target);
      if (victim === null) return null;
      const forMs = forAWhile(
        world,
        random,
        [500, 12_000],
        () => world.containers.freeze(victim, true),
        () => world.containers.freeze(victim, false),
      );
      return { did: `${victim} is frozen for ${forMs} ms`, forMs };
    },
  },
  {
    name: 'hang-sshd',
    help: "a container's sshd accepts no new connection",
    hasTarget: true,
    strike(world, random, target) {
      const living = world.containers.living.map(({ taskId }) => taskId);
      const taskId = choose(random, living, target?.taskId);
      if (taskId === null) return null;
      world.containers.closeDoor(taskId);
      return `the sshd of ${taskId} accepts no new connection`;
    },
  },
  {
    name: 'spoil-trust',
    help: "a container's certificates are corrupted",
    hasTarget: true,
    strike(world, random, target) {
      const victims = world.containers.livingOf(world.name).flatMap(({ trusted, taskId }) => (trusted ? taskId : []));
      const taskId = choose(random, victims, target?.taskId);
      if (taskId === null) return null;
      world.containers.spoilTrust(taskId);
      return `the certificates of ${taskId} are corrupted`;
    },
  },
  {
    name: 'flaky',
    help: 'every third step inside containers fails for a while',
    strike(world, random) {
      const forMs = forAWhile(
        world,
        random,
        [500, 6_000],
        () => (world.containers.flaky = 0.3),
        () => (world.containers.flaky = 0),
      );
      return { did: `every third step inside containers fails for ${forMs} ms`, forMs };
    },
  },
  {
    name: 'broken-ssh',
    help: 'commands run, but their connections break, for a while',
    strike(world, random) {
      const forMs = forAWhile(
        world,
        random,
        [500, 6_000],
        () => (world.containers.broken = 0.3),
        () => (world.containers.broken = 0),
      );
      return { did: `every third command over SSH runs, but its connection breaks, for ${forMs} ms`, forMs };
    },
  },
  {
    name: 'half-tables',
    help: 'writes of hosts files are temporarily truncated',
    strike(world, random) {
      const forMs = forAWhile(
        world,
        random,
        [500, 10_000],
        () => (world.containers.halfTables = 0.4),
        () => (world.containers.halfTables = 0),
      );
      return { did: `some writes of hosts files are truncated for ${forMs} ms`, forMs };
    },
  },
  {
    name: 'slow-start',
    help: 'containers temporarily start slowly',
    strike(world, random) {
      const slowMs = random.pick([3_000, 15_000, 70_000]);
      const forMs = forAWhile(
        world,
        random,
        [2_000, 30_000],
        () => (world.containers.slowStartMs = slowMs),
        () => (world.containers.slowStartMs = 0),
      );
      return { did: `containers take up to ${slowMs} ms to start, for ${forMs} ms`, forMs };
    },
  },
  {
    name: 'move-leader',
    help: 'etcd moves its leadership to another member',
    hasTarget: true,
    strike(world, random, target) {
      const others = (world.truth()?.members ?? []).flatMap(({ name, isLearner }) =>
        !isLearner && name !== world.leader && world.etcd.runs(name) ? name : [],
      );
      const name = choose(random, others, target?.taskId);
      if (name === null) return null;
      try {
        world.etcd.moveLeaderTo(name);
      } catch {
        return null;
      }
      return `the leadership moves to ${name}`;
    },
  },
  {
    name: 'move-leader-in-vain',
    help: 'a leadership transfer times out',
    strike(world, random) {
      const forMs = random.int(500, 1_000);
      if (!world.etcd.moveLeaderInVain(world.name, forMs)) return null;
      return {
        did: `a leadership transfer times out, blocking writes for ${forMs} ms`,
        forMs,
      };
    },
  },
  {
    name: 'remove-member',
    help: 'a member is removed from etcd by hand',
    hasTarget: true,
    strike(world, random, target) {
      const victim = anyMember(world, random, target, world.leader);
      if (victim === null) return null;
      world.etcd.removeByHand(victim);
      return `the member ${victim} is removed from etcd by hand`;
    },
  },
  {
    name: 'lagging-member',
    help: 'learners and followers temporarily lag',
    strike(world, random) {
      const forMs = forAWhile(
        world,
        random,
        [2_000, 20_000],
        () => (world.etcd.lagMs = 15_000),
        () => (world.etcd.lagMs = 0),
      );
      return {
        did: `for ${forMs} ms learners that start take up to 15 s to catch up, and followers hear up to 3 s late of a new leader`,
        forMs,
      };
    },
  },
  {
    name: 'storage-away',
    help: 'the shared storage is temporarily unavailable',
    strike(world, random) {
      const forMs = forAWhile(
        world,
        random,
        [500, 6_000],
        () => (world.containers.share.isAway = true),
        () => (world.containers.share.isAway = false),
      );
      return { did: `the shared storage is unavailable for ${forMs} ms`, forMs };
    },
  },
  {
    name: 'agent-without-share',
    help: "an agent's containers die, and it temporarily has a bare mount point instead of the share",
    hasTarget: true,
    strike(world, random, target) {
      const { agentId } = anyAgent(world, random, target);
      const { share, living } = world.containers;
      const victims = living.filter((container) => container.agentId === agentId).map(({ taskId }) => taskId);
      // Nothing can expose the mount point of an agent that has all containers of a new cluster.
      if (world.store.marker === undefined || share.unmounted.has(agentId) || !world.canLose(...victims)) return null;
      for (const taskId of victims) world.kill(taskId);
      const forMs = forAWhile(
        world,
        random,
        [5_000, 60_000],
        () => share.unmounted.set(agentId, new Map()),
        () => share.unmounted.delete(agentId),
      );
      return { did: `the containers of ${agentId} die, and for ${forMs} ms the share is not mounted there`, forMs };
    },
  },
  {
    name: 'lose-brick',
    help: 'a storage replica loses its data, and the storage stalls until the replica is fenced',
    strike(world, random) {
      const agentId = random.pick(world.containers.share.holders);
      const { share } = world.containers;
      const stallMs = random.int(3_000, 15_000);
      if (!share.loseReplica(agentId, stallMs)) return null;
      const emptyMs = stallMs + random.int(0, 20_000);
      later(world, () => share.bringBack(agentId), emptyMs);
      return {
        did: `the replica on ${agentId} is lost: storage stalls for ${stallMs} ms, and the replica returns empty after ${emptyMs} ms`,
        forMs: stallMs,
      };
    },
  },
] as const satisfies readonly Fault[];
