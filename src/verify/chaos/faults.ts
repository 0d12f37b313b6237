/** The faults of `chaos`: how each is injected, and how to detect that it has taken effect. */
import { eventsSince } from '../../domain/decisions.ts';
import { RegentError } from '../../domain/errors.ts';
import { settledLeader, type Leader } from '../../domain/leadership.ts';
import { quorum } from '../../domain/membership.ts';
import { look, type SeenContainer, type World } from '../cluster-view.ts';
import type { Deed } from './guarantees.ts';
import { hint } from '../../domain/hint.ts';
import { daemonFaults } from './daemon-faults.ts';
import { mesosFaults } from './mesos-faults.ts';
import type { FaultName } from '../../domain/fault-names.ts';
import { networkFaults } from './network-faults.ts';

export interface Scene {
  readonly world: World;
  readonly leader: SeenContainer;
  readonly leadership: Leader;
  readonly followers: readonly SeenContainer[];
  readonly pick: <T>(items: readonly T[]) => T;
  /** Set if further faults are injected before this one is repaired. Its own repair deadline then does not apply. */
  readonly isOneOfMany?: true;
}

export interface Done {
  /** Description of the injected fault, for the report. */
  readonly did: string;
  readonly deed: Deed;
  readonly hasTakenHold: () => Promise<boolean>;
  /** Pattern that the reason from Mesos in the `container.lost` event must match. */
  readonly reason?: RegExp;
  /** The recovery to wait for, other than a replacement container: for example, a new active daemon. */
  readonly successor?: {
    /** A noun phrase; the report appends "after 300 ms" to it. */
    readonly what: string;
    readonly isThere: () => Promise<boolean>;
    /** An additional measurement, which the report appends after a comma. */
    readonly seen?: () => string | null;
    /** Cleanup and final checks, run after `isThere` succeeds or times out. Returns one message per violated guarantee. */
    readonly aftermath: () => Promise<readonly string[]>;
  };
}

export interface Fault {
  /** Whether the fault forces etcd to elect a new leader. */
  readonly changesLeader: boolean;
  readonly inject: (scene: Scene) => Promise<Done>;
}

const isStopped = async (world: World, id: string): Promise<boolean> =>
  !(await world.engine.list()).some((container) => container.id === id && container.state === 'running');

const containerDeath = (world: World, victim: SeenContainer, isLeader: boolean, did: string): Done => ({
  did,
  deed: { kind: isLeader ? 'leaderDied' : 'followerDied', taskId: endpointOf(victim).taskId },
  hasTakenHold: () => isStopped(world, victim.id),
});

export const faults: Readonly<Record<FaultName, Fault>> = {
  'kill-follower': {
    changesLeader: false,
    async inject({ world, followers, pick }) {
      const victim = pick(followers);
      await world.engine.kill(victim.id, 'SIGKILL');
      return containerDeath(world, victim, false, `SIGKILL to the follower's container ${victim.taskId ?? victim.id}`);
    },
  },
  'kill-leader': {
    changesLeader: true,
    async inject({ world, leader }) {
      await world.engine.kill(leader.id, 'SIGKILL');
      return containerDeath(world, leader, true, `SIGKILL to the leader's container ${leader.taskId ?? leader.id}`);
    },
  },
  'move-leader': {
    changesLeader: true,
    async inject({ world, leader, followers, pick }) {
      const transferee = pick(followers);
      const endpoints = [leader, ...followers].map(endpointOf);
      const [from, to] = [endpointOf(leader).taskId, endpointOf(transferee).taskId];
      const status = (await world.etcd.statuses(endpoints, 2_000)).find(({ taskId }) => taskId === to);
      await world.etcd.moveLeader(endpointOf(leader), status?.memberId ?? '0');
      return {
        did: `MoveLeader from ${from} to ${to}`,
        deed: { kind: 'leaderMoved', from, to },
        hasTakenHold: async () => (await leadershipIn(world, endpoints))?.taskId === to,
      };
    },
  },
  'kill-process': {
    changesLeader: false,
    async inject({ world, leader, followers, pick }) {
      const victim = pick([leader, ...followers]);
      await world.engine.kill(victim.id, 'SIGKILL', 'etcd');
      return containerDeath(world, victim, victim === leader, `SIGKILL to etcd in ${victim.taskId}`);
    },
  },
  'exhaust-memory': {
    changesLeader: false,
    async inject({ world, leader, followers, pick }) {
      const victim = pick([leader, ...followers]);
      // The OOM killer would choose etcd last, so raise its score. The SSH command fails when the container dies.
      const script = `echo 1000 > /proc/$(pidof etcd)/oom_score_adj; exec python3 -c 'x = [bytearray(1 << 20) for _ in range(1 << 20)]'`;
      world.asRoot(endpointOf(victim).address, script).catch(() => undefined);
      return {
        ...containerDeath(world, victim, victim === leader, `memory of ${victim.taskId} exhausted until the kernel killed its etcd`),
        reason: /memory/i,
      };
    },
  },
  'kill-majority': {
    changesLeader: true,
    async inject({ world, leader, followers }) {
      const victims = [leader, ...followers].slice(0, quorum(world.size));
      const startMs = Date.now();
      await Promise.all(victims.map(({ id }) => world.engine.kill(id, 'SIGKILL')));
      const taskIds = victims.map((victim) => endpointOf(victim).taskId);
      return {
        did: `SIGKILL to ${taskIds.join(' and ')}, a majority of the members`,
        deed: { kind: 'majorityDied', taskIds },
        hasTakenHold: async () => (await Promise.all(victims.map(({ id }) => isStopped(world, id)))).every(Boolean),
        successor: {
          what: 'forced etcd cluster',
          async isThere() {
            const status = await world.parts.daemon();
            if (status?.state.includes('quorumLost.waiting') === true) await world.parts.confirmRecovery?.();
            return eventsSince(status?.decisions ?? [], startMs).some(
              ({ code }) => code === 'quorum.forced' || code === 'quorum.recovered',
            );
          },
          aftermath: () => Promise.resolve([]),
        },
      };
    },
  },
  ...daemonFaults,
  ...mesosFaults,
  ...networkFaults,
};

/** Finds the current leader and followers. @throws {RegentError} `REGENT_CHAOS` if etcd has no leader */
export async function setTheScene(world: World, random: () => number): Promise<Scene> {
  const { containers } = await look(world);
  const leadership = await leadershipIn(world, containers.filter(({ address }) => address !== null).map(endpointOf));
  const leader = containers.find(({ taskId }) => taskId === leadership?.taskId);
  if (leadership === null || leader === undefined)
    throw new RegentError('REGENT_CHAOS', 'etcd has no leader', {
      next: `Retry when ${hint('verify', world.name)} passes.`,
    });
  const followers = containers.filter((container) => container !== leader);
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] as T;
  return { world, leader, leadership, followers, pick };
}

async function leadershipIn(world: World, endpoints: readonly { taskId: string; address: string }[]): Promise<Leader | null> {
  return settledLeader(await world.etcd.statuses(endpoints, 1_000), world.size);
}

export function endpointOf({ taskId, id, address }: SeenContainer): { taskId: string; address: string } {
  return { taskId: taskId ?? id, address: address ?? '' };
}
