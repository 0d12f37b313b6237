/** Derives the cluster's facts from its statechart and child actors, for the Cluster view and `regent status`. */
import type { SnapshotFrom } from 'xstate';
import type { ContainerReport } from '../domain/containers/container-reports.ts';
import { penaltyOf, agentAvoidedEvent, type LaunchFailuresByAgent } from '../domain/mesos/launch-failures.ts';
import type { MemberStatus } from '../domain/etcd/leadership.ts';
import { isMemberOf } from '../domain/etcd/membership.ts';
import { admissionWaits, folderProblems } from '../domain/containers/share-marker.ts';
import { nameAt, nameOf } from '../domain/containers/naming.ts';
import type { StoredCommands } from '../domain/changes/operator-commands.ts';
import type { PlacementOffer } from '../domain/mesos/placement.ts';
import type { ClusterTag, ContainerTag, MesosSessionTag } from '../domain/monitoring/tags.ts';
import type { clusterMachine } from '../machines/cluster/cluster.machine.ts';
import { leafPaths } from '#inspector/web/model/values.ts';
import type { Clock } from '#inspector/clock.ts';
import { withDisplayNames } from './display-names.ts';
import type { AgentFacts, ClusterFacts, ContainerFacts, EtcdFacts, GatewayFacts } from './facts.ts';
import { UnreachableHosts } from './unreachable-hosts.ts';
import { wordsIn, type ContainerActor } from './waits.ts';

export type ClusterSnapshot = SnapshotFrom<typeof clusterMachine>;

export interface ClusterFactsOptions {
  readonly clock: Clock;
  /** The configured addresses of the Mesos masters. */
  readonly masters: readonly string[];
  readonly daemon: { readonly id: string; readonly pid: number | null };
  /** Returns the latest probe result of each gateway. Absent if gateways are not probed. */
  readonly gateways?: () => readonly GatewayFacts[];
  /** Returns, only once, the containers that the previous daemon called NAME-0. */
  readonly takeShownAsLeader?: () => readonly string[];
}

/**
 * Returns a function that converts a snapshot to facts. It keeps what a single snapshot lacks: when each container entered its state, what
 * it was last called, and which agents have made offers.
 */
export function createClusterFacts({
  clock,
  masters,
  daemon,
  gateways,
  takeShownAsLeader = () => [],
}: ClusterFactsOptions): (snapshot: ClusterSnapshot, events?: readonly unknown[]) => ClusterFacts {
  const since = new Map<string, { readonly state: string; readonly sinceMs: number }>();
  const agents = new Map<string, AgentFacts>();
  const unreachable = new UnreachableHosts();
  let previous: ClusterFacts | undefined;

  const noteAgent = (agentId: string | null, hostname: string | null): void => {
    if (agentId !== null && agentId !== '') agents.set(agentId, { hostname: hostname ?? agents.get(agentId)?.hostname ?? agentId });
  };

  const noteReachability = ({ reports, healthy }: ClusterSnapshot['context'], events: readonly unknown[]): void => {
    const hostOf = (agentId: string): string => agents.get(agentId)?.hostname ?? agentId;
    for (const event of events) {
      const { type, agentId } = (event ?? {}) as { type?: unknown; agentId?: string };
      if (type === 'agent.failed' && agentId !== undefined) unreachable.noteFailure(hostOf(agentId));
      for (const { hostname } of offersIn(event)) unreachable.noteOffer(hostname, clock.now());
    }
    for (const { agentId, phase, taskId } of Object.values(reports))
      if (agentId !== null) unreachable.noteContainer(hostOf(agentId), phase, healthy.includes(taskId), clock.now());
  };

  return (snapshot, events = []) => {
    const { context, children } = snapshot;
    const statuses = statusesOf(snapshot);
    for (const { agentId, hostname } of [...context.heldOffers, ...events.flatMap(offersIn)]) noteAgent(agentId, hostname);
    const reports = Object.values(context.reports);
    for (const { agentId, hostname } of reports) noteAgent(agentId, hostname);
    noteReachability(context, events);

    const containers: Record<string, ContainerFacts> = {};
    for (const report of reports) {
      const { slot, taskId, phase, agentId, address, containerId, replaces } = report;
      const child = children[`container-${slot}`] as ContainerActor | undefined;
      const inner = child?.getSnapshot();
      const { state, tags } = stateOf<ContainerTag>(inner);
      const known = since.get(taskId);
      const sinceMs = known?.state === state ? known.sinceMs : clock.now();
      if (known?.state !== state) since.set(taskId, { state, sinceMs });
      containers[slot] = {
        slot,
        taskId,
        sessionId: child?.sessionId ?? null,
        name: nameOf(context.name, context.names, taskId),
        phase,
        state,
        tags,
        words: wordsIn(inner)[0] ?? { name: phase, tone: 'idle' },
        sinceMs,
        agentId,
        address,
        containerId,
        etcd: etcdOf(report, context, statuses),
        hostsJupyter: context.route.container === taskId,
        replaces,
        why: inner?.context.why ?? '',
        ...(inner?.context.cpuWaitMsPerS != null && { cpuWaitMsPerS: inner.context.cpuWaitMsPerS }),
        ...(inner?.context.kernels != null && { kernels: inner.context.kernels }),
      };
    }
    for (const taskId of since.keys()) if (!reports.some((report) => report.taskId === taskId)) since.delete(taskId);

    const lost = reports.filter(({ phase, taskId }) => phase === 'member' && !context.healthy.includes(taskId));
    const alarms = new Set(statuses.flatMap((status) => status.alarms ?? []));
    // A full etcd quota is reported apart from other alarms, because Jupyter and repairs keep working.
    const isEtcdFull = alarms.delete('NOSPACE');
    const wrongFolders = folderProblems(context.folders, context.reports).map(({ sentence }) => sentence);
    const isOperational =
      // Without a Mesos subscription, no container could be replaced.
      snapshot.hasTag('subscribed') &&
      snapshot.hasTag('membershipComplete') &&
      snapshot.hasTag('leaderElected') &&
      snapshot.hasTag('hostnamesCurrent') &&
      snapshot.hasTag('jupyterServing') &&
      !snapshot.hasTag('storageUnavailable') &&
      wrongFolders.length === 0 &&
      reports.length === context.size &&
      reports.every(({ phase }) => phase === 'member') &&
      lost.length === 0 &&
      alarms.size === 0 &&
      context.route.container === context.leader?.taskId;
    const blockers = [
      ...wrongFolders,
      ...admissionWaits(context.folders, context.reports),
      ...(context.shortage === '' ? [] : [context.shortage]),
      ...(isEtcdFull ? ['etcd is over its quota and refuses puts. Delete keys, or restart with a larger --etcd-quota.'] : []),
      ...[...alarms].map(
        (alarm) =>
          `etcd refuses writes because of its alarm ${alarm}. Remove the cause, then run \`etcdctl alarm disarm\` as root in a container`,
      ),
    ];
    const facts: ClusterFacts = {
      name: context.name,
      size: context.size,
      ...(context.listed.length > 0 && { voters: context.listed.filter(({ isLearner }) => !isLearner).length }),
      ...stateOf<ClusterTag>(snapshot),
      whole: isOperational && !isEtcdFull,
      frameworkId: context.frameworkId,
      names: context.names,
      leader: context.leader,
      exposure: context.route,
      agents: Object.fromEntries(
        [...agents].map(([agentId, agent]) => [
          agentId,
          {
            ...agent,
            ...distrustedIn(context.launchFailures, agentId),
            ...drainedIn(context.commands, agent.hostname),
            ...(unreachable.has(agent.hostname) && { isUnreachable: true as const }),
          },
        ]),
      ),
      containers,
      ...(isEtcdFull && isOperational && { isOnlyEtcdFull: true }),
      storage: snapshot.hasTag('storageAvailable') ? 'available' : snapshot.hasTag('storageUnavailable') ? 'unavailable' : 'unknown',
      masters: mastersOf(snapshot, masters),
      daemons: [{ ...daemon, leads: snapshot.hasTag('managing') || snapshot.hasTag('paused') }],
      ...(gateways !== undefined && { gateways: gateways() }),
      waits: [
        ...new Set([snapshot, children.failover?.getSnapshot()].flatMap((part) => wordsIn(part).flatMap(({ waitsFor }) => waitsFor ?? []))),
      ],
      blockers,
      waitingFor: [
        ...lost.map(({ taskId }) => `etcd in ${nameOf(context.name, context.names, taskId) ?? taskId} is unresponsive or has no leader`),
        ...blockers,
      ],
    };
    const inherited = Object.fromEntries(takeShownAsLeader().map((taskId) => [taskId, nameAt(context.name, 0)]));
    previous = withDisplayNames(facts, { ...previous?.displayNames, ...inherited }, context.published);
    return previous;
  };
}

/** The paths of a statechart's active leaf states, and their tags. Both are empty if it does not run. */
export function stateOf<Tag extends string>(snapshot: { readonly value: unknown; readonly tags: ReadonlySet<string> } | undefined) {
  return { state: leafPaths(snapshot?.value).join('; '), tags: [...(snapshot?.tags ?? [])].toSorted() as Tag[] };
}

function distrustedIn(launchFailures: LaunchFailuresByAgent, agentId: string): Pick<AgentFacts, 'distrusted'> {
  const trouble = launchFailures[agentId];
  return trouble === undefined || penaltyOf(launchFailures, agentId) === 0 ? {} : { distrusted: agentAvoidedEvent(trouble).sentence };
}

function drainedIn({ drained }: StoredCommands, hostname: string): Pick<AgentFacts, 'distrusted'> {
  return drained.includes(hostname)
    ? { distrusted: `${hostname} is drained; \`./regent undrain ${hostname}\` makes it schedulable again` }
    : {};
}

function etcdOf(report: ContainerReport, context: ClusterSnapshot['context'], statuses: readonly MemberStatus[]): EtcdFacts {
  const { taskId, phase, etcdStarted } = report;
  const status = statuses.find((other) => other.taskId === taskId);
  const leading = statuses.find((other) => other.taskId === context.leader?.taskId);
  const address = report.address;
  const listed = address === null ? undefined : context.listed.find((member) => isMemberOf(member, { taskId, address }));
  const isLeader = taskId === context.leader?.taskId;
  // A new daemon has no member list until there is a quorum.
  const isMember = etcdStarted && phase !== 'lost' && (listed !== undefined || context.listed.length === 0);
  const isLearner = (listed ?? status)?.isLearner === true;
  return {
    role: isLeader ? 'leader' : phase === 'member' ? 'follower' : !isMember ? 'none' : isLearner ? 'learner' : 'follower',
    memberId: listed?.id ?? status?.memberId ?? null,
    raftTerm: status?.raftTerm ?? null,
    healthy: context.healthy.includes(taskId),
    lag: lagOf(status, leading),
  };
}

/** The smallest lag that is reported, in Raft log entries. */
const minReportedLag = 20;

function lagOf(status: MemberStatus | undefined, leading: MemberStatus | undefined): number | null {
  if (status?.raftIndex === undefined || leading?.raftIndex === undefined) return null;
  const lag = Number(BigInt(leading.raftIndex) - BigInt(status.raftIndex));
  // The members are not polled at the same instant, so a small difference is not lag.
  return lag >= minReportedLag ? lag : 0;
}

/** The members' responses to the latest poll. */
export function statusesOf({ children }: Pick<ClusterSnapshot, 'children'>): readonly MemberStatus[] {
  return children.leaderWatch?.getSnapshot().context.statuses ?? [];
}

function mastersOf({ children }: ClusterSnapshot, addresses: readonly string[]): ClusterFacts['masters'] {
  const session = children.mesosSession?.getSnapshot();
  return {
    ...stateOf<MesosSessionTag>(session),
    addresses,
    // The master that accepted the subscription is the leader, because the others redirect to it.
    leading: session?.hasTag('subscribed') === true ? session.context.master : null,
    known: session?.hasTag('connected') === true ? session.context.masters : [],
  };
}

function offersIn(event: unknown): readonly PlacementOffer[] {
  const { type, offers } = (event ?? {}) as { type?: unknown; offers?: readonly PlacementOffer[] };
  return type === 'offers.received' && offers !== undefined ? offers : [];
}
