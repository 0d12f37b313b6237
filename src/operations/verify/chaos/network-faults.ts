/** Network faults of the leader's host or container. If the leader is unreachable, Jupyter must fail over to another container. */
import { RegentError } from '../../../domain/errors.ts';
import { fullPartition, type Cut } from './cluster.ts';
import { waitUntil } from '../../../util/wait.ts';
import { etcdEndpoints, execIn, type ObservedContainer } from '../cluster-view.ts';
import type { ChaosCluster } from './cluster.ts';
import type { InjectedFault, Fault, FaultContext } from './faults.ts';

/** Mesos marks an agent unreachable after 75 s without a response. */
const unreachableTimeoutMs = 150_000;
/** Time allowed from the failover until the replacement votes in etcd. Regent does not wait for Mesos's timeout. */
const replacementTimeoutMs = 45_000;
/** A disconnected agent retries its registration with a backoff of up to a minute (Mesos: `registration_backoff_factor`). */
const reregisterTimeoutMs = 120_000;

/**
 * Succeeds if the container's Jupyter responds to a request. An open port proves nothing: a thread that is blocked on unavailable storage
 * keeps the sockets of a killed process open.
 */
const jupyterProbe = `bash --norc -c 'exec 3<>/dev/tcp/$(hostname -i)/8888 &&
  printf "GET /api HTTP/1.0\\r\\n\\r\\n" >&3 && [ -n "$(timeout 1 head -c 1 <&3)" ]'`;

/** Size in bytes above which packets are dropped, to simulate a tunnel that silently lowers the path MTU. */
const maxPacketBytes = 1_200;

/** Requests a large response over a new connection, because an existing one may already have discovered the path MTU. */
async function receivesLargeResponse(cluster: ChaosCluster, { address }: ObservedContainer): Promise<boolean> {
  try {
    return (await cluster.asRoot(address ?? 'no-address', 'seq 5000')).stdout.endsWith('5000\n');
  } catch {
    return false;
  }
}

interface WaitResult {
  /** One message per violated guarantee. */
  readonly violations: readonly string[];
  /** A measurement for the report, or `null` if there is none. */
  readonly seen: string | null;
}

interface CutOffPlan {
  readonly cut: (agent: string, address: string) => Cut;
  readonly did: (taskId: string, agent: string) => string;
  /** Resolves when the network may be restored. */
  readonly until?: (cluster: ChaosCluster, taskId: string, agent: string) => Promise<WaitResult>;
  readonly effect: (leader: string, newLeader: string) => InjectedFault['effect'];
}

async function cutOffLeader({ cluster, leader, followers }: FaultContext, { cut, did, until, effect }: CutOffPlan): Promise<InjectedFault> {
  const taskId = leader.taskId ?? '';
  const agent = (await cluster.tasks()).find((task) => task.taskId === taskId)?.hostname;
  if (agent === undefined || leader.address === null) throw new RegentError('REGENT_CHAOS', `Mesos reports no agent for ${taskId}`);
  const restoreNetwork = await cluster.cutOff(cut(agent, leader.address));
  const hasRouteMoved = async (): Promise<boolean> => {
    const { container } = await cluster.readRoute();
    return container !== null && container !== taskId;
  };
  let seen: string | null = null;
  return {
    did: did(taskId, agent),
    effect: effect(taskId, followers[0]?.taskId ?? ''),
    hasTakenEffect: () => Promise.resolve(true),
    successor: {
      what: 'another Jupyter',
      isDone: hasRouteMoved,
      seen: () => seen,
      async finish() {
        const awaited = await until?.(cluster, taskId, agent);
        seen = awaited?.seen ?? null;
        const violations = [...(await checkFenced(cluster, leader)), ...(awaited?.violations ?? [])];
        await restoreNetwork();
        const isBack = await waitUntil(async () => (await isRegistered(cluster, agent)) === true, reregisterTimeoutMs);
        return isBack ? violations : [...violations, `the Mesos agent ${agent} did not come back within ${reregisterTimeoutMs / 1_000} s`];
      },
    },
  };
}

/** Checks that the former leader has stopped serving. The container engine can still reach it during the partition. */
async function checkFenced(cluster: ChaosCluster, former: ObservedContainer): Promise<readonly string[]> {
  const { exitCode } = await execIn(cluster, former.id, jupyterProbe);
  return exitCode === 0 ? [`F9: Jupyter on ${former.taskId} still serves after the route moved`] : [];
}

/** Returns `null` while Mesos has no leading master. */
function isRegistered(cluster: ChaosCluster, agent: string): Promise<boolean | null> {
  return cluster.agents().then(
    (agents) => agents.includes(agent),
    () => null,
  );
}

const skipWait = (): Promise<WaitResult> => Promise.resolve({ violations: [], seen: null });

async function awaitUnreachable(cluster: ChaosCluster, _: string, agent: string): Promise<WaitResult> {
  const isDone = await waitUntil(async () => (await isRegistered(cluster, agent)) === false, unreachableTimeoutMs);
  return { violations: isDone ? [] : [`F4: Mesos did not mark ${agent} unreachable within ${unreachableTimeoutMs / 1_000} s`], seen: null };
}

async function awaitReplacement(cluster: ChaosCluster, taskId: string, agent: string): Promise<WaitResult> {
  const sinceMs = performance.now();
  const isDone = await waitUntil(async () => {
    const running = (await cluster.tasks().catch(() => [])).filter((task) => task.state === 'TASK_RUNNING' && task.taskId !== taskId);
    const statuses = await cluster.etcd.statuses(etcdEndpoints(running), statusTimeoutMs);
    return statuses.filter(({ isLearner, leaderId }) => !isLearner && leaderId !== '0').length === cluster.size;
  }, replacementTimeoutMs);
  if (!isDone)
    return { violations: [`F4: ${taskId} was not replaced within ${replacementTimeoutMs / 1_000} s after the failover`], seen: null };
  const seen = `recovered without ${agent} ${Math.round(performance.now() - sinceMs)} ms after the failover`;
  return { ...(await awaitUnreachable(cluster, taskId, agent)), seen };
}

const statusTimeoutMs = 1_000;

/** The kinds of partition, each with its description and the iptables matches for the packets to drop. */
const partitions: readonly (readonly [description: string, rules: (address: string, pool: string) => Omit<Cut, 'agent'>])[] = [
  ['cut off from all others', (address) => ({ incoming: [`-s ${address}`, `-d ${address}`], outgoing: [] })],
  [
    'cut off from the other containers',
    (address, pool) => ({ incoming: [`-s ${address} -d ${pool}`, `-s ${pool} -d ${address}`], outgoing: [] }),
  ],
  ['cut off one way: it can receive but not send', (address) => ({ incoming: [`-s ${address}`], outgoing: [] })],
];

export const networkFaults = {
  'lose-agent': {
    changesLeader: true,
    inject: (context) =>
      cutOffLeader(context, {
        cut: fullPartition,
        did: (taskId, agent) => `the machine of ${agent} is lost, with its services and the leader ${taskId}`,
        // In a mix of faults, the host often returns before Mesos marks it unreachable.
        until: context.isOverlapping === undefined ? awaitReplacement : context.pick([skipWait, skipWait, awaitUnreachable]),
        effect: (taskId) => ({ kind: 'leaderDied', taskId }),
      }),
  },
  partition: {
    changesLeader: true,
    inject(context) {
      const [description, rules] = context.pick(partitions);
      return cutOffLeader(context, {
        cut: (agent, address) => ({ agent, ...rules(address, context.cluster.pool) }),
        did: (taskId) => `the leader ${taskId} is ${description}`,
        effect: (from, to) => ({ kind: 'leaderMoved', from, to }),
      });
    },
  },
  'black-hole': {
    changesLeader: false,
    async inject({ cluster, leader }) {
      const agent = (await cluster.tasks()).find((task) => task.taskId === leader.taskId)?.hostname;
      if (agent === undefined) throw new RegentError('REGENT_CHAOS', `Mesos reports no agent for ${leader.taskId}`);
      const restoreNetwork = await cluster.cutOff({ agent, largest: maxPacketBytes });
      return {
        did: `packets of more than ${maxPacketBytes} bytes from the leader ${leader.taskId} are silently dropped`,
        effect: { kind: 'partFailed', title: 'F9', part: 'path for large packets' },
        hasTakenEffect: () => Promise.resolve(true),
        successor: {
          what: 'large response over a new connection',
          isDone: () => receivesLargeResponse(cluster, leader),
          finish: async () => {
            await restoreNetwork();
            return [];
          },
        },
      };
    },
  },
} as const satisfies Readonly<Record<string, Fault>>;
