/** The faults of `chaos`: how each is injected, and how to detect that it has taken effect. */
import { eventsSince } from '../../../domain/events/event-log.ts';
import { RegentError } from '../../../domain/errors.ts';
import { settledLeader, type Leader } from '../../../domain/etcd/leadership.ts';
import { quorum } from '../../../domain/etcd/membership.ts';
import { takeSnapshot, type ObservedContainer } from '../cluster-view.ts';
import type { ChaosCluster } from './cluster.ts';
import type { FaultEffect } from './guarantees.ts';
import { hint } from '../../../domain/hint.ts';
import { daemonFaults } from './daemon-faults.ts';
import { mesosFaults } from './mesos-faults.ts';
import type { FaultName } from '../../../domain/fault-names.ts';
import { networkFaults } from './network-faults.ts';

export interface FaultContext {
  readonly cluster: ChaosCluster;
  readonly leader: ObservedContainer;
  readonly leadership: Leader;
  readonly followers: readonly ObservedContainer[];
  readonly pick: <T>(items: readonly T[]) => T;
  /** Set if further faults are injected before this one is repaired. Its own repair deadline then does not apply. */
  readonly isOverlapping?: true;
}

export interface InjectedFault {
  /** Description of the injected fault, for the report. */
  readonly did: string;
  readonly effect: FaultEffect;
  readonly hasTakenEffect: () => Promise<boolean>;
  /** Pattern that the reason from Mesos in the `container.lost` event must match. */
  readonly reason?: RegExp;
  /** The recovery to wait for, other than a replacement container: for example, a new active daemon. */
  readonly successor?: {
    /** A noun phrase; the report appends "after 300 ms" to it. */
    readonly what: string;
    readonly isDone: () => Promise<boolean>;
    /** An additional measurement, which the report appends after a comma. */
    readonly seen?: () => string | null;
    /** Cleanup and final checks, run after `isDone` succeeds or times out. Returns one message per violated guarantee. */
    readonly finish: () => Promise<readonly string[]>;
  };
}

export interface Fault {
  /** Whether the fault forces etcd to elect a new leader. */
  readonly changesLeader: boolean;
  readonly inject: (context: FaultContext) => Promise<InjectedFault>;
}

const isStopped = async (cluster: ChaosCluster, id: string): Promise<boolean> =>
  !(await cluster.engine.list()).some((container) => container.id === id && container.state === 'running');

const containerDeath = (cluster: ChaosCluster, victim: ObservedContainer, isLeader: boolean, did: string): InjectedFault => ({
  did,
  effect: { kind: isLeader ? 'leaderDied' : 'followerDied', taskId: endpointOf(victim).taskId },
  hasTakenEffect: () => isStopped(cluster, victim.id),
});

export const faults: Readonly<Record<FaultName, Fault>> = {
  'kill-follower': {
    changesLeader: false,
    async inject({ cluster, followers, pick }) {
      const victim = pick(followers);
      await cluster.engine.kill(victim.id, 'SIGKILL');
      return containerDeath(cluster, victim, false, `SIGKILL to the follower's container ${victim.taskId ?? victim.id}`);
    },
  },
  'kill-leader': {
    changesLeader: true,
    async inject({ cluster, leader }) {
      await cluster.engine.kill(leader.id, 'SIGKILL');
      return containerDeath(cluster, leader, true, `SIGKILL to the leader's container ${leader.taskId ?? leader.id}`);
    },
  },
  'move-leader': {
    changesLeader: true,
    async inject({ cluster, leader, followers, pick }) {
      const transferee = pick(followers);
      const endpoints = [leader, ...followers].map(endpointOf);
      const from = endpointOf(leader).taskId;
      const to = endpointOf(transferee).taskId;
      const status = (await cluster.etcd.statuses(endpoints, 2_000)).find(({ taskId }) => taskId === to);
      await cluster.etcd.moveLeader(endpointOf(leader), status?.memberId ?? '0');
      return {
        did: `MoveLeader from ${from} to ${to}`,
        effect: { kind: 'leaderMoved', from, to },
        hasTakenEffect: async () => (await leadershipIn(cluster, endpoints))?.taskId === to,
      };
    },
  },
  'kill-process': {
    changesLeader: false,
    async inject({ cluster, leader, followers, pick }) {
      const victim = pick([leader, ...followers]);
      await cluster.engine.kill(victim.id, 'SIGKILL', 'etcd');
      return containerDeath(cluster, victim, victim === leader, `SIGKILL to etcd in ${victim.taskId}`);
    },
  },
  'exhaust-memory': {
    changesLeader: false,
    async inject({ cluster, leader, followers, pick }) {
      const victim = pick([leader, ...followers]);
      // The OOM killer would choose etcd last, so raise its score. The SSH command fails when the container dies.
      const script = `echo 1000 > /proc/$(pidof etcd)/oom_score_adj; exec python3 -c 'x = [bytearray(1 << 20) for _ in range(1 << 20)]'`;
      cluster.asRoot(endpointOf(victim).address, script).catch(() => undefined);
      return {
        ...containerDeath(cluster, victim, victim === leader, `memory of ${victim.taskId} exhausted until the kernel killed its etcd`),
        // The Mesos containerizer does not see the OOM kill, and reports only the exit status.
        reason: /memory|Command exited with status 70/i,
      };
    },
  },
  'kill-majority': {
    changesLeader: true,
    async inject({ cluster, leader, followers }) {
      const victims = [leader, ...followers].slice(0, quorum(cluster.size));
      const startMs = Date.now();
      await Promise.all(victims.map(({ id }) => cluster.engine.kill(id, 'SIGKILL')));
      const taskIds = victims.map((victim) => endpointOf(victim).taskId);
      return {
        did: `SIGKILL to ${taskIds.join(' and ')}, a majority of the members`,
        effect: { kind: 'majorityDied', taskIds },
        hasTakenEffect: async () => (await Promise.all(victims.map(({ id }) => isStopped(cluster, id)))).every(Boolean),
        successor: {
          what: 'forced etcd cluster',
          async isDone() {
            const status = await cluster.parts.daemon();
            if (status?.tags.includes('awaitingOperator') === true) await cluster.parts.confirmRecovery?.();
            return eventsSince(status?.decisions ?? [], startMs).some(
              ({ code }) => code === 'quorum.forced' || code === 'quorum.recovered',
            );
          },
          finish: () => Promise.resolve([]),
        },
      };
    },
  },
  ...daemonFaults,
  ...mesosFaults,
  ...networkFaults,
};

/** Finds the current leader and followers. @throws {RegentError} `REGENT_CHAOS` if etcd has no leader */
export async function observeRoles(cluster: ChaosCluster, random: () => number): Promise<FaultContext> {
  const containers = (await takeSnapshot(cluster)).containers.filter(({ address }) => address !== null);
  const leadership = await leadershipIn(cluster, containers.map(endpointOf));
  const leader = containers.find(({ taskId }) => taskId === leadership?.taskId);
  if (leadership === null || leader === undefined)
    throw new RegentError('REGENT_CHAOS', 'etcd has no leader', {
      next: `Retry when ${hint('verify', cluster.name)} passes.`,
    });
  const followers = containers.filter((container) => container !== leader);
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] as T;
  return { cluster, leader, leadership, followers, pick };
}

async function leadershipIn(cluster: ChaosCluster, endpoints: readonly { taskId: string; address: string }[]): Promise<Leader | null> {
  return settledLeader(await cluster.etcd.statuses(endpoints, 1_000), cluster.size);
}

export function endpointOf({ taskId, id, address }: ObservedContainer): { taskId: string; address: string } {
  return { taskId: taskId ?? id, address: address ?? '' };
}
