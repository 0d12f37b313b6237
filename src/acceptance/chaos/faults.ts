/** The faults: what each does to which container, and how one sees that it has taken hold. */
import { eventsSince } from '../../domain/decisions.ts';
import { RegentError } from '../../domain/errors.ts';
import { settledLeader, type Leader } from '../../domain/leadership.ts';
import { quorum } from '../../domain/membership.ts';
import { look, type SeenContainer, type World } from '../world.ts';
import type { Deed } from './promises.ts';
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
  /** Other faults strike before this one is mended, so it need not be mended within its own time. */
  readonly isOneOfMany?: true;
}

export interface Done {
  /** What was done, in words. */
  readonly did: string;
  readonly deed: Deed;
  readonly hasTakenHold: () => Promise<boolean>;
  /** What Mesos must give as the reason in `container.lost`. */
  readonly reason?: RegExp;
  /** What does again what was lost, where that is no container. */
  readonly successor?: {
    /** In words that fit before "after 300 ms". */
    readonly what: string;
    readonly isThere: () => Promise<boolean>;
    /** What else was seen, with its figure, in words that fit after a comma. */
    readonly seen?: () => string | null;
    /** What is done and looked at from then on, or when it did not come: a sentence for each promise that was broken. */
    readonly aftermath: () => Promise<readonly string[]>;
  };
}

export interface Fault {
  /** Whether etcd has to elect another leader because of it. */
  readonly changesLeader: boolean;
  readonly inject: (scene: Scene) => Promise<Done>;
}

const isGone = async (world: World, id: string): Promise<boolean> =>
  !(await world.engine.list()).some((container) => container.id === id && container.state === 'running');

const death = (world: World, victim: SeenContainer, isLeader: boolean, did: string): Done => ({
  did,
  deed: { kind: isLeader ? 'leaderDied' : 'followerDied', taskId: endpointOf(victim).taskId },
  hasTakenHold: () => isGone(world, victim.id),
});

export const faults: Readonly<Record<FaultName, Fault>> = {
  'kill-follower': {
    changesLeader: false,
    async inject({ world, followers, pick }) {
      const victim = pick(followers);
      await world.engine.kill(victim.id, 'SIGKILL');
      return death(world, victim, false, `SIGKILL to the follower's container ${victim.taskId ?? victim.id}`);
    },
  },
  'kill-leader': {
    changesLeader: true,
    async inject({ world, leader }) {
      await world.engine.kill(leader.id, 'SIGKILL');
      return death(world, leader, true, `SIGKILL to the leader's container ${leader.taskId ?? leader.id}`);
    },
  },
  'move-leader': {
    changesLeader: true,
    async inject({ world, leader, followers, pick }) {
      const heir = pick(followers);
      const endpoints = [leader, ...followers].map(endpointOf);
      const [from, to] = [endpointOf(leader).taskId, endpointOf(heir).taskId];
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
      return death(world, victim, victim === leader, `SIGKILL to etcd in ${victim.taskId}`);
    },
  },
  'exhaust-memory': {
    changesLeader: false,
    async inject({ world, leader, followers, pick }) {
      const victim = pick([leader, ...followers]);
      // Of all programs the kernel would end etcd last, so it is put first. The connection ends with the container.
      const greedy = `echo 1000 > /proc/$(pidof etcd)/oom_score_adj; exec python3 -c 'x = [bytearray(1 << 20) for _ in range(1 << 20)]'`;
      world.asRoot(endpointOf(victim).address, greedy).catch(() => undefined);
      return {
        ...death(world, victim, victim === leader, `memory of ${victim.taskId} exhausted until the kernel killed its etcd`),
        reason: /memory/i,
      };
    },
  },
  'kill-majority': {
    changesLeader: true,
    async inject({ world, leader, followers }) {
      const victims = [leader, ...followers].slice(0, quorum(world.size));
      const beganMs = Date.now();
      await Promise.all(victims.map(({ id }) => world.engine.kill(id, 'SIGKILL')));
      const taskIds = victims.map((victim) => endpointOf(victim).taskId);
      return {
        did: `SIGKILL to ${taskIds.join(' and ')}, a majority of the members`,
        deed: { kind: 'majorityDied', taskIds },
        hasTakenHold: async () => (await Promise.all(victims.map(({ id }) => isGone(world, id)))).every(Boolean),
        successor: {
          what: 'forced etcd cluster',
          async isThere() {
            const status = await world.parts.daemon();
            if (status?.state.includes('quorumLost.waiting') === true) await world.parts.confirmRecovery?.();
            return eventsSince(status?.decisions ?? [], beganMs).some(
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

/** @throws {RegentError} `REGENT_CHAOS` where etcd has no leader */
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
