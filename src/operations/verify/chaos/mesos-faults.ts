/** Faults of Mesos masters, agents and ZooKeeper. Containers must keep running, and the framework must keep its id. */
import { setTimeout as delay } from 'node:timers/promises';
import { RegentError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import type { PartKind, PartState } from '../../../domain/monitoring/part-state.ts';
import { waitUntil } from '../../../util/wait.ts';
import type { ChaosCluster } from './cluster.ts';
import type { InjectedFault, Fault, FaultContext } from './faults.ts';

/** Time allowed for the masters, the agents and the daemon to reconnect. */
const reconnectTimeoutMs = 60_000;
const pollIntervalMs = 50;

interface Running {
  readonly role: string;
  readonly pid: number;
}

async function running({ parts }: ChaosCluster, kind: PartKind, state: PartState['state']): Promise<readonly Running[]> {
  const states = await parts.states(kind);
  const processes = new Map(parts.list().map(({ role, pid }) => [role, pid]));
  return states.flatMap((part) => {
    const pid = processes.get(part.role);
    return part.state === state && pid != null ? [{ role: part.role, pid }] : [];
  });
}

/** Picks a random process of this kind and state. @throws {RegentError} `REGENT_CHAOS` if there is none */
async function oneOf({ cluster, pick }: FaultContext, kind: PartKind, state: PartState['state']): Promise<Running> {
  const found = await running(cluster, kind, state);
  if (found.length > 0) return pick(found);
  const { name } = cluster;
  throw new RegentError('REGENT_CHAOS', `no local ${kind} process ${state}`, {
    next: `Run ${hint('down', name)}, then ${hint('up --masters 3', name)}. Faults are never injected into an external Mesos.`,
  });
}

const isSame = (part: Running) => (other: Running) => other.role === part.role && other.pid === part.pid;

/**
 * Checks that the daemon resubscribes to Mesos under its former framework id. Returns the violations.
 * @param former `null` if the daemon was restarting after another fault, which checks the id itself
 */
async function checkResubscription(cluster: ChaosCluster, title: string, former: string | null): Promise<readonly string[]> {
  let now: string | null = null;
  const isBack = await waitUntil(
    async () => {
      const daemon = await cluster.parts.daemon();
      now = daemon?.frameworkId ?? null;
      return daemon !== null && daemon.tags.includes('subscribed');
    },
    reconnectTimeoutMs,
    pollIntervalMs,
  );
  if (!isBack) return [`${title}: the daemon did not resubscribe to Mesos within ${reconnectTimeoutMs / 1000} s`];
  return former === null || now === former ? [] : [`${title}: the framework changed from ${former} to ${now}`];
}

/** Sends SIGKILL to a process. Recovery is complete once a peer or the restarted process has reached the victim's state. */
async function kill(context: FaultContext, kind: PartKind, state: PartState['state'], what: string): Promise<InjectedFault> {
  const { cluster } = context;
  const title = kind === 'agent' ? 'F6' : 'F5';
  const victim = await oneOf(context, kind, state);
  const former = (await cluster.parts.daemon())?.frameworkId ?? null;
  cluster.parts.signal(victim.pid, 'SIGKILL');
  return {
    did: `SIGKILL to ${victim.role}, process ${victim.pid}, which ${state === 'leads' ? 'led' : 'was registered'}`,
    effect: { kind: 'partFailed', title, part: victim.role },
    hasTakenEffect: () => Promise.resolve(!cluster.parts.list().some(({ pid }) => pid === victim.pid)),
    successor: {
      what,
      // The same agent must register again, whereas any master or ZooKeeper server may become the leader.
      isDone: async () =>
        (await running(cluster, kind, state)).some(
          (part) => (kind === 'agent' ? part.role === victim.role : true) && !isSame(victim)(part),
        ),
      finish: () => checkResubscription(cluster, title, former),
    },
  };
}

export const mesosFaults = {
  'kill-agent': { changesLeader: false, inject: (context) => kill(context, 'agent', 'is registered', 'agent registered again') },
  'kill-master': { changesLeader: false, inject: (context) => kill(context, 'master', 'leads', 'leading master') },
  'kill-zookeeper': { changesLeader: false, inject: (context) => kill(context, 'zookeeper', 'leads', 'leading ZooKeeper server') },
  'freeze-zookeeper': {
    changesLeader: false,
    async inject(context) {
      const { cluster } = context;
      const leader = await oneOf(context, 'zookeeper', 'leads');
      const follower = await oneOf(context, 'zookeeper', 'follows');
      const former = (await cluster.parts.daemon())?.frameworkId ?? null;
      const frozen = [leader, follower];
      const watch = watchMasters(cluster);
      for (const { pid } of frozen) cluster.parts.signal(pid, 'SIGSTOP');
      // ZooKeeper cannot maintain sessions without a quorum, so the leading master must step down by itself.
      const hasStopped = await waitUntil(
        async () => (await running(cluster, 'master', 'leads')).length === 0,
        reconnectTimeoutMs,
        pollIntervalMs,
      );
      for (const { pid } of frozen) cluster.parts.signal(pid, 'SIGCONT');
      return {
        did: `SIGSTOP to ${frozen.map(({ role }) => role).join(' and ')}, two of three, and SIGCONT once no master led`,
        effect: { kind: 'partFailed', title: 'F5', part: "ZooKeeper's quorum" },
        hasTakenEffect: () => Promise.resolve(hasStopped),
        successor: {
          what: 'leading master',
          isDone: async () => (await running(cluster, 'master', 'leads')).length > 0,
          finish: async () => [...(await checkResubscription(cluster, 'F5', former)), ...watch.stop()],
        },
      };
    },
  },
} as const satisfies Readonly<Record<string, Fault>>;

/** Detects two simultaneous leading masters. Polls are not atomic, so both must claim leadership in two consecutive polls. */
function watchMasters(cluster: ChaosCluster): { stop(): readonly string[] } {
  let isWatching = true;
  const violations = new Set<string>();
  const leading = async (): Promise<readonly string[]> => (await running(cluster, 'master', 'leads')).map(({ role }) => role);
  void (async () => {
    while (isWatching) {
      const first = await leading();
      const again = await leading();
      const both = first.filter((role) => again.includes(role));
      if (both.length > 1) violations.add(`F5: ${both.join(' and ')} led at the same time`);
      await delay(pollIntervalMs);
    }
  })();
  return {
    stop() {
      isWatching = false;
      return [...violations];
    },
  };
}
