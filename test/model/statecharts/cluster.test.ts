/** The model of the cluster statechart. The test stands in for all of its child actors. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { AnyEventObject, AnyStateMachine } from 'xstate';
import { initialRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import { parseHostsTable } from '../../../src/domain/containers/hosts-table.ts';
import { avoidedAgents } from '../../../src/domain/mesos/launch-failures.ts';
import { canLose, type ListedMember } from '../../../src/domain/etcd/membership.ts';
import type { NameTable } from '../../../src/domain/containers/naming.ts';
import type { ReachableNode } from '../../../src/domain/mesos/observations.ts';
import { defaultCommands } from '../../../src/domain/changes/operator-commands.ts';
import type { PlacementOffer } from '../../../src/domain/mesos/placement.ts';
import { hasSharedAgent } from '../../../src/domain/mesos/spreading.ts';
import { clusterMachine } from '../../../src/machines/cluster/cluster.machine.ts';
import type { ClusterContext } from '../../../src/machines/cluster/context.ts';
import { canRemove } from '../../../src/machines/cluster/maintenance.actions.ts';
import { switchoverObstacle } from '../../../src/machines/cluster/switchover.ts';
import type { ContainerInput } from '../../../src/machines/containers/container.context.ts';
import { isProvisioned, type ContainerReport } from '../../../src/domain/containers/container-reports.ts';
import type { RecoveryInput, RecoveryOutput } from '../../../src/machines/etcd/recovery.machine.ts';
import { limits } from '../../../src/machines/shared/limits.ts';
import type { LaunchIntent, StoredCluster } from '../../../src/ports/cluster-store.ts';
import { describeStatechart, fieldsOf } from './statechart.ts';
import { leavesOf, type Run, type Step } from '#model-tests';

const size = 3;
const tasks = [0, 1, 2].map((slot) => `c-s${slot}-g1-i1`);
const [a = '', b = '', c = ''] = tasks;
const addressOf = (slot: number): string => `10.0.0.${slot + 1}`;

const report = (slot: number, phase: ContainerReport['phase'], more: Partial<ContainerReport> = {}): ContainerReport => ({
  slot,
  phase,
  taskId: tasks[slot] ?? '',
  agentId: phase === 'wanted' ? null : `agent${slot}`,
  hostname: phase === 'wanted' ? null : `agent${slot}`,
  address: phase === 'wanted' || phase === 'launching' ? null : addressOf(slot),
  containerId: null,
  replaces: null,
  etcdStarted: ['member', 'ending', 'outOfReach', 'condemned', 'abandoned'].includes(phase),
  why: '',
  ...more,
});
const offer = (offerId: string, cpusMillis = 1_000): PlacementOffer => ({
  offerId,
  agentId: `agent-of-${offerId}`,
  hostname: offerId.toLowerCase(),
  cpusMillis,
  memMillis: 1_000_000,
  attributes: {},
});
const member = (slot: number, isLearner = false): ListedMember => ({
  id: `m${slot}`,
  name: tasks[slot] ?? '',
  peerUrls: [`https://${addressOf(slot)}:2380`],
  isLearner,
});
const intent = (slot: number): LaunchIntent => ({
  taskId: tasks[slot] ?? '',
  slot,
  incarnation: 1,
  agentId: `agent${slot}`,
  hostname: `agent${slot}`,
  replaces: null,
  address: addressOf(slot),
  containerId: null,
  hostKeyFingerprint: null,
  etcdStarted: true,
  initialCluster: null,
});

const surplusIntent: LaunchIntent = { ...intent(2), slot: size, taskId: `c-s${size}-g1-i1`, address: addressOf(size) };

const fresh: StoredCluster = {
  generation: '2',
  frameworkId: null,
  intents: [],
  names: [],
  route: initialRoute,
  commands: defaultCommands,
};
const formed: StoredCluster = {
  generation: '2',
  frameworkId: 'F-1',
  intents: [intent(0), intent(1), { ...intent(2), incarnation: 0, taskId: 'c-s2-g0-i1' }, intent(2)],
  names: [b, a, c],
  route: { epoch: 4, container: b, address: addressOf(1), port: 8888 },
  commands: defaultCommands,
};

const spec = { image: 'node', cpusMillis: 500, memMillis: 500_000 };
const rollout = { id: 1, from: spec, to: { ...spec, image: 'new' }, reason: '', superseded: [] };

const events: readonly AnyEventObject[] = [
  ...(
    ['wanted', 'launching', 'provisioning', 'joining', 'member', 'ending', 'outOfReach', 'condemned', 'abandoned', 'lost'] as const
  ).flatMap((phase) => [0, 1].map((slot) => ({ type: 'container.changed', report: report(slot, phase) }))),
  ...(['member', 'lost'] as const).map((phase) => ({ type: 'container.changed', report: report(2, phase) })),
  // This container shares an agent with another one.
  { type: 'container.changed', report: report(2, 'member', { agentId: 'agent1', hostname: 'agent1' }) },
  // A new container reuses the address of a dead one.
  { type: 'container.changed', report: report(0, 'joining', { taskId: 'c-s0-g2-i1', address: addressOf(1), replaces: a }) },
  { type: 'container.died', taskId: a, service: 'jupyter' },
  { type: 'container.died', taskId: a, service: 'sshd' },
  { type: 'container.died', taskId: a, service: 'etcd' },
  { type: 'container.silent', taskId: a, why: 'it does not answer in time' },
  { type: 'container.doubtful', taskId: a, agentId: 'agent0', offerId: 'O1' },
  { type: 'container.doubtful', taskId: a, agentId: 'agent0', offerId: null },
  { type: 'offer.unused', offerId: 'O1' },
  { type: 'session.subscribed', frameworkId: 'F-1' },
  { type: 'session.lost', why: 'the stream ended' },
  { type: 'session.removed', why: 'Framework has been removed' },
  { type: 'session.failedOver', why: 'Framework failed over' },
  { type: 'offers.received', offers: [offer('O1'), offer('O2', 100)] },
  { type: 'offers.received', offers: [offer('O3', 100)] },
  { type: 'offers.received', offers: [offer('O4'), offer('O5'), offer('O6')] },
  { type: 'offer.rescinded', offerId: 'O1' },
  { type: 'agent.failed', agentId: 'agent0' },
  { type: 'agents.leaving', offers: [{ offerId: 'I1', agentId: 'agent0' }] },
  { type: 'agents.leaving', offers: [{ offerId: 'I1', agentId: 'agent0', hasStarted: true }] },
  { type: 'agent.staying', offerId: 'I1' },
  ...[a, 'c-s9-g1-i1'].flatMap((taskId) =>
    ['running', 'starting', 'ended', 'unknown'].map((phase) => ({
      type: 'task.changed',
      news: { taskId, phase, why: `TASK_${phase}`, address: null, containerId: null },
    })),
  ),
  { type: 'leader.settled', leader: { taskId: a, memberId: 'm0', raftTerm: '2' } },
  { type: 'leader.settled', leader: { taskId: b, memberId: 'm1', raftTerm: '3' } },
  { type: 'leader.silent', memberId: 'm0' },
  { type: 'leader.silent', memberId: 'm7' },
  { type: 'leader.vanished', why: 'no majority of the voters names one' },
  { type: 'members.healthy', taskIds: [] },
  { type: 'members.healthy', taskIds: [a, b] },
  { type: 'members.healthy', taskIds: tasks },
  { type: 'member.unresponsive', taskId: c },
  { type: 'tasks.unconfirmed' },
  { type: 'membership.whole', voters: 3 },
  { type: 'membership.changing' },
  { type: 'members.listed', listed: [member(0), member(1), member(2)] },
  { type: 'members.listed', listed: [member(1), member(0, true)] },
  { type: 'members.listed', listed: [member(1), member(2)] },
  { type: 'membership.bootstrap', taskIds: [a, b, 'c-s9-g1-i1'], initialCluster: 'all of them' },
  { type: 'membership.formationFailed', taskIds: [a, b] },
  { type: 'member.start', taskId: a, initialCluster: 'all of them' },
  { type: 'member.replace', taskId: b, why: 'etcd no longer lists its member, as after a recovery or a manual removal' },
  { type: 'service.exposed', taskId: a, epoch: 5 },
  { type: 'service.withdrawn', epoch: 6 },
  { type: 'service.silent', taskId: a },
  { type: 'service.condemn', taskId: a, why: 'its Jupyter could not be ended' },
  { type: 'service.condemn', taskId: 'c-s9-g1-i1', why: 'its Jupyter could not be ended' },
  { type: 'storage.changed', available: true, why: '' },
  { type: 'storage.changed', available: false, why: 'it does not answer in time' },
  { type: 'folders.judged', verdicts: { [a]: 'shared', [b]: 'shared' } },
  { type: 'folders.judged', verdicts: { [a]: 'foreign', [b]: 'shared' } },
  { type: 'decision', sentence: 'a container decides something' },
  { type: 'lease.acquired' },
  { type: 'lease.failed', why: 'the infra etcd did not answer' },
  { type: 'daemon.deposed', why: 'the lease ran out' },
  { type: 'cluster.tearDown' },
  { type: 'cluster.pause' },
  { type: 'cluster.resume' },
  { type: 'agent.drain', hostname: 'agent0' },
  { type: 'containers.spread', kernelWaitMs: 1_000 },
  { type: 'leader.switchover', taskId: b, why: 'asked' },
  { type: 'leader.switchover', taskId: null, why: 'its disk is full', isUrgent: true },
  { type: 'cluster.scale', size },
  { type: 'cluster.scale', size: size + 1 },
  { type: 'etcd.recover', taskId: null },
  { type: 'etcd.snapshot' },
  { type: 'etcd.restore', file: 'one.db' },
  { type: 'rollout.start', from: rollout.from, to: rollout.to },
  { type: 'rollout.abort' },
  { type: 'rollout.saved', rollout: { ...rollout, phase: 'complete' } },
  { type: 'rollout.retiring', taskId: a },
  { type: 'daemon.logLevel', level: 'debug' },
  { type: 'daemon.egress', egress: 'internet' },
  { type: 'snapshots.kept', kept: [] },
  { type: 'kernels.place', placement: 'spread' },
  { type: 'kernels.awaited', kernels: ['work.ipynb'] },
  { type: 'rollout.wait', kernelWaitMs: 1_000 },
  { type: 'agent.undrain', hostname: 'agent0' },
  ...[true, false].map((isOverloaded) => ({ type: 'load.changed', isOverloaded })),
  { type: 'container.slow', taskId: a, isSlow: true },
];

/** Reports from the extra slot, which exists only after a scale-up or during a scale-down. */
const extraSlotEvents = (['wanted', 'member'] as const).map((phase) => ({
  type: 'container.changed',
  report: report(size, phase, { taskId: `c-s${size}-g2-i1` }),
}));

const contextOf = ({ to }: Step): ClusterContext => to.context as ClusterContext;
const reportsOf = (step: Step): readonly ContainerReport[] => Object.values(contextOf(step).reports);
const sentOf = (step: Step, type: string): readonly AnyEventObject[] =>
  step.toldChildren.flatMap(({ event }) => (event.type === type ? [event] : []));
const isManaging = ({ to }: Step): boolean => to.matches('managing');
const isEvent = (step: Step, type: string): boolean => step.move?.kind === 'event' && step.move.event.type === type;
/** Whether the step changed what is known of the containers. An unchanged member list does not. */
const isObservation = (step: Step): boolean =>
  isEvent(step, 'container.changed') ||
  isEvent(step, 'members.healthy') ||
  (isEvent(step, 'members.listed') && !isDeepStrictEqual(contextOf(step).listed, (step.from.context as ClusterContext).listed));
const isFormed = ({ names, listed }: ClusterContext): boolean => listed.length > 0 || names.some((holder) => holder !== null);
/** Task ids of the containers whose etcd responded, and that have not been lost, abandoned or replaced since. */
const aliveIn = ({ reports, healthy }: ClusterContext): readonly string[] =>
  Object.values(reports)
    .filter(({ taskId, phase }) => healthy.includes(taskId) && !['lost', 'wanted', 'abandoned'].includes(phase))
    .map(({ taskId }) => taskId);
/** Task ids of the containers whose etcd was started and that are not known to be dead. */
const mayLive = ({ reports }: ClusterContext): readonly string[] =>
  Object.values(reports)
    .filter(({ etcdStarted, phase }) => etcdStarted && phase !== 'lost' && phase !== 'wanted')
    .map(({ taskId }) => taskId);
/** Whether Mesos has reported so many voters dead that the survivors, of which there is at least one, are no majority. */
const hasDeadMajority = (context: ClusterContext): boolean => {
  const voters = context.listed.filter(({ isLearner }) => !isLearner);
  const left = voters.filter(({ name }) => mayLive(context).includes(name)).length;
  return Object.keys(context.reports).length === context.size && left > 0 && left <= voters.length / 2;
};
const isClearing = ({ answered }: Step): boolean => answered?.slot === 'clearNames' && answered.state === 'done';
/** Whether the cluster was formed when the step's actions ran. Hostnames that the same step assigns come later, so they are ignored. */
const wasFormed = (step: Step): boolean => !isClearing(step) && isFormed({ ...contextOf(step), names: (step.from.context as ClusterContext).names });

const mayBeSlow = ({ isOverloaded, markedGone, slow }: ClusterContext, taskId: string): boolean => (isOverloaded && !markedGone.includes(taskId)) || slow.includes(taskId);

/** The features by which the search tells states apart: each pair of regions, and regions combined with the container reports. */
function novelty(run: Run): readonly string[] {
  const leaves = leavesOf(run.snapshot.value);
  const isMaintenance = (leaf: string): boolean => leaf.includes('maintenance');
  const others = leaves.filter((leaf) => !isMaintenance(leaf));
  const context = run.snapshot.context as ClusterContext;
  const phases = Object.values(context.reports).map(({ slot, phase }) => `${slot} ${phase}`);
  const members = Object.values(context.reports).filter(({ phase }) => phase === 'member');
  const facts = [
    isFormed(context) ? 'formed' : 'not formed',
    `suspects ${context.suspects.includes(c)}`,
    `held ${context.heldOffers.length > 0}`,
    `healthy ${context.healthy.length}`,
    `listed ${context.listed.length}`,
    `every member is dead ${isFormed(context) && Object.keys(context.reports).length === context.size && mayLive(context).length === 0}`,
    `can lose the first ${canLose(context.listed, aliveIn(context), [a])}`,
    `the majority is dead ${hasDeadMajority(context)}`,
  ];
  const well = members.length + context.healthy.length + context.listed.length;
  const serves = context.route.container === context.leader?.taskId ? `on the leader ${context.leader?.taskId}` : 'elsewhere';
  return [
    // A drain needs a healthy cluster, which takes many events to reach. Each step towards it counts as new, so that the search continues.
    `${well} of what is well, Jupyter ${serves}, drained: ${context.commands.drained.join()}${hasSharedAgent(context.reports) ? ', crowded' : ''}`,
    `the first has the folder ${context.folders[a]} while ${context.reports[0]?.phase}, and leads ${context.leader?.taskId === a}`,
    `${context.size} containers, to be ${context.commands.size}`,
    `to grow ${(context.commands.size ?? 0) > context.size}, published ${Object.keys(context.published).length > 0}, led ${context.leader !== null}`,
    `overloaded ${context.isOverloaded}, ${leaves.find((leaf) => leaf.includes('leadership'))}, ${facts[0]}, ${mayLive(context).length > 1}`,
    `slow ${mayBeSlow(context, a)}, can lose the first ${canLose(context.listed, aliveIn(context), [a])}, ${facts[1]}`,
    // The maintenance region depends on the reports and not on other regions, so it is not paired with them.
    ...leaves.filter(isMaintenance),
    ...leaves
      .filter((leaf) => /awaitingRebalanceOffer/.test(leaf))
      .map((leaf) => `${leaf}, can switch over ${switchoverObstacle(context, b) === null}`),
    context.removal === null ? 'no removal' : `removal by ${context.removal.cause}, allowed ${canRemove(context)}`,
    ...others.flatMap((one) => others.map((other) => `${one} and ${other}`)),
    ...leaves
      .filter((leaf) => /session|leadership|agents/.test(leaf))
      .flatMap((leaf) => phases.slice(0, 1).map((phase) => `${leaf} with ${phase}`)),
    ...leaves
      .filter((leaf) => /hostnames/.test(leaf))
      .map((leaf) => {
        const waits = members.some(({ taskId }) => taskId === context.leader?.taskId && taskId !== context.names[0]);
        const none = context.names.every((holder) => holder === null) ? ', none given' : '';
        return `${leaf} of ${members.length} while NAME-0 ${waits ? 'waits' : 'is right'}${none}`;
      }),
    ...leaves
      .filter((leaf) => /membership/.test(leaf))
      .map((leaf) => `${leaf}, ${facts[0]}, ${Object.keys(context.reports).length} heard of, ${mayLive(context).length} may live`),
    ...facts,
    ...facts.flatMap((fact) => phases.slice(0, 1).map((phase) => `${fact} with ${phase}`)),
    ...Object.values(context.reports).map(
      ({ slot, phase, taskId }) =>
        `${slot} ${phase} ` +
        `${context.names.includes(taskId) ? 'with a name' : 'without'}${context.addresses[taskId] === undefined ? '' : ' and an address'}`,
    ),
  ];
}

/** The learners that a recovery found as the only survivors, or `null` if the step has no such result. */
function survivingLearners({ move }: Step): readonly string[] | null {
  const step = move?.kind === 'answer' ? (move.output as RecoveryOutput | undefined)?.step : undefined;
  return step?.kind === 'discard' ? step.taskIds : null;
}

/** Shortened, so that the search need not step through the other timers for so long. The simulator's tests use the real one. */
const overloadGraceMs = 3_000;

describeStatechart(clusterMachine.provide({ delays: { overloadGraceMs } }) as unknown as AnyStateMachine, {
  inputs: [{ name: 'c', size, need: { cpusMillis: 500, memMillis: 500_000 }, image: 'node', onQuorumLoss: 'auto' }],
  events: ({ snapshot }) => ((snapshot.context as ClusterContext).size > size ? [...events, ...extraSlotEvents] : events),
  answers: {
    daemonLease: () => [],
    fenceLostLeader: () => [],
    loadCluster: () => [
      fresh,
      formed,
      { ...formed, commands: { ...defaultCommands, isPaused: true } },
      { ...formed, commands: { ...defaultCommands, size: size + 1 } },
      // A scale-down whose surplus container is still running.
      { ...formed, intents: [...formed.intents, surplusIntent], commands: { ...defaultCommands, size } },
      { ...formed, names: [...formed.names, null, null] },
    ],
    saveFrameworkId: () => [undefined],
    publishNames: ({ input }) => {
      const { table, nodes } = input as { table: string; nodes: readonly ReachableNode[] };
      return [
        { table, written: nodes.map(({ taskId }) => taskId), publishErrors: [] },
        { table, written: [], publishErrors: ['writing the hosts table in c-s0-g1-i1 failed (1)'] },
      ];
    },
    clearNames: () => [undefined],
    tearDown: () => [undefined],
    saveCommands: () => [undefined],
    recovery: () =>
      [
        { kind: 'force', survivor: { taskId: a, clusterId: null } },
        { kind: 'wait', why: 'a majority of its members may still live' },
        { kind: 'confirm', why: 'the surviving members may lack acknowledged writes of users' },
        { kind: 'discard', taskIds: [a] },
        null,
      ].map((step) => ({ step, survey: null })),
    transferLeadership: () => [undefined],
    evacuation: () => [undefined],
    listRemovalCosts: () => [{}],
    load: () => [],
    roster: () => [],
    marker: () => [],
    jobs: () => [],
    ...Object.fromEntries(
      ['container', 'mesosSession', 'leaderWatch', 'membership', 'failover', 'storage', 'snapshots', 'certificates', 'rollout'].map(
        (slot) => [slot, () => []],
      ),
    ),
  },
  shape: () => null,
  novelty,
  silent: {
    'cluster.paused.savingPause after storeMs': 'what is waited for stands on the state',
    'cluster.paused.resuming after storeMs': 'what is waited for stands on the state',
    'cluster.managing.maintenance.savingCommand after storeMs': 'what is waited for stands on the state',
    'cluster.managing.maintenance.awaitingRebalanceOffer.listingWork when listRemovalCosts fails':
      'the costs only order the candidates, and the evacuation reports a container that does not answer',
  },
  rests: [],
  ends: ['tornDown', 'teardownFailed', 'deposed', 'sizeMismatch'],
  // Container actors never fail, as their own model shows.
  failures: { container: [] },
  spawned: ({ snapshot }) =>
    snapshot.matches('managing') ? Array.from({ length: (snapshot.context as ClusterContext).size }, (_, slot) => `container-${slot}`) : [],
  laws: {
    'the roster lists every container that may run kernels, and none that is known to be dead': () => (step) => {
      if (!isManaging(step)) return;
      const { roster, reports, stored } = contextOf(step);
      const unreported = stored.intents.filter(({ slot }) => reports[slot] === undefined).map(({ taskId }) => taskId);
      assert.deepEqual(
        roster?.hosts.map(({ taskId }) => taskId),
        [...mayLive(contextOf(step)), ...unreported],
      );
    },
    'a container on a foreign folder gets no Jupyter and no kernel, and is evicted for that only before it joins': () => (step) => {
      if (!isManaging(step) || contextOf(step).folders[a] !== 'foreign') return;
      for (const event of sentOf(step, 'leader.changed')) assert.notEqual((event['leader'] as ReachableNode | null)?.taskId, a);
      assert.ok(!contextOf(step).roster?.hosts.some(({ taskId, accepts }) => taskId === a && accepts));
      if (!isEvent(step, 'folders.judged') || (step.from.context as ClusterContext).folders[a] === 'foreign') return;
      const isNew = reportsOf(step).some(({ taskId, phase, etcdStarted }) => taskId === a && phase === 'joining' && !etcdStarted);
      assert.equal(sentOf(step, 'condemn').length, isNew ? 1 : 0);
    },
    'a planned eviction follows the evacuation of that container': () => (step) => {
      for (const { id } of step.toldChildren.filter(({ event }) => event['cause'] !== undefined)) {
        assert.equal(step.answered?.slot, 'evacuation');
        assert.partialDeepStrictEqual(step.answered.input, { taskId: contextOf(step).reports[Number(id.slice(-1))]?.taskId });
      }
    },
    'only an operator, a maintenance window or the need for fault tolerance limits the wait for work': () => (step) => {
      const input = step.started.find(({ slot }) => slot === 'evacuation')?.input as { timeoutMs: number | null } | undefined;
      if (input === undefined || input.timeoutMs === null) return;
      const { commands, rebalanceWaitMs, leaving, removal } = contextOf(step);
      const allowed = [
        ...Object.values(commands.kernelWaitsMs ?? {}),
        rebalanceWaitMs,
        ...(leaving.some(({ hasStarted }) => hasStarted) ? [0] : []),
        ...(removal?.restoresTolerance === true ? [86_400_000] : []),
      ];
      assert.ok(removal === null || allowed.includes(input.timeoutMs));
    },
    'an unresponsive member is evicted or abandoned only while the others form a quorum, and not within its grace': () => (step) => {
      if (!isEvent(step, 'member.unresponsive') || step.toldChildren.length === 0) return;
      const context = contextOf(step);
      assert.ok(!mayBeSlow(context, c) && !aliveIn(context).includes(c) && canLose(context.listed, aliveIn(context), [c]));
    },
    'the policy allows a recovery only after every slot has reported, and while a member may be running': () => (step) => {
      const input = step.started.find(({ slot }) => slot === 'recovery')?.input as RecoveryInput | undefined;
      if (input === undefined) return;
      assert.equal(input.confirmation !== null, isEvent(step, 'etcd.recover'), 'only an operator confirms');
      if (input.situation.policy === 'ask') return;
      const context = contextOf(step);
      assert.equal(Object.keys(context.reports).length, context.size);
      assert.ok(isFormed(context) && mayLive(context).length > 0);
    },
    'while paused, it only keeps its lease, renews certificates and stores the pause': () => (step) => {
      if (!step.to.matches('paused')) return;
      assert.deepEqual(
        step.started.map(({ slot }) => slot).filter((slot) => !['saveCommands', 'certificates'].includes(slot)),
        [],
      );
      assert.deepEqual(step.toldChildren.filter(({ id }) => id !== 'daemonLease'), []);
    },
    'a drained agent gets no container, and is emptied one container at a time while the cluster is healthy': () => (step) => {
      const { commands } = step.from.context as ClusterContext;
      for (const { event } of step.toldChildren)
        if (event.type === 'offer.assigned') assert.ok(!commands.drained.includes((event['offer'] as PlacementOffer).hostname));
      const moved = step.toldChildren.filter(({ event }) => event['cause'] === 'drain');
      assert.ok(new Set(moved.map(({ id }) => id)).size <= 1);
      const isTransferring = step.started.some(({ slot }) => slot === 'transferLeadership') && !isEvent(step, 'leader.switchover');
      const isLeaderForeign = contextOf(step).folders[contextOf(step).leader?.taskId ?? ''] === 'foreign';
      if (moved.length === 0 && (!isTransferring || isLeaderForeign)) return;
      const { healthy, route, leader, size } = contextOf(step);
      assert.deepEqual(
        [reportsOf(step).filter(({ phase }) => phase === 'member' || phase === 'outOfReach').length, healthy.length, route.container],
        [size, size, leader?.taskId],
      );
    },
    'a switchover starts only while the leader serves, and only towards its candidate, a healthy voter': () => (step) => {
      const started = step.started.find(({ slot }) => slot === 'transferLeadership');
      if (started === undefined || !isEvent(step, 'leader.switchover')) return;
      const { listed, leader, route, commands } = contextOf(step);
      const { avoid } = started.input as { avoid: readonly string[] };
      if (step.move?.kind === 'event' && 'isUrgent' in step.move.event) {
        const candidates = listed.filter(({ name }) => !avoid.includes(name));
        const fit = reportsOf(step).filter(({ phase, hostname }) => phase === 'member' && !commands.drained.includes(hostname ?? ''));
        assert.ok(candidates.length > 0 && route.container === leader?.taskId);
        for (const { name, isLearner } of candidates)
          assert.ok(!isLearner && name !== leader?.taskId && fit.some(({ taskId }) => taskId === name));
        return;
      }
      assert.deepEqual(
        listed.filter(({ name }) => !avoid.includes(name)),
        [member(1)],
      );
      assert.deepEqual([leader?.taskId, route.container], [a, a]);
      assert.ok(aliveIn(contextOf(step)).includes(b) && !commands.drained.includes('agent1'));
    },
    'the target size changes only after the store shows that etcd has formed': () => (step) => {
      const sizeIn = ({ context }: { context: unknown }): number | null => (context as ClusterContext).commands.size;
      if (isEvent(step, 'cluster.scale') && sizeIn(step.to) !== sizeIn(step.from))
        assert.notDeepEqual((step.from.context as ClusterContext).published, {});
    },
    'a scale-up restarts the child actors only while etcd has formed and has a leader': () => (step) => {
      const { commands, size, published, leader } = contextOf(step);
      if (!step.from.matches('managing') || !step.to.matches('loading') || (commands.size ?? 0) <= size) return;
      assert.ok(leader !== null && Object.keys(published).length > 0);
    },
    'an agent is released to Mesos only when none of its containers may be running': () => (step) => {
      const freed = sentOf(step, 'agents.release');
      if (freed.length === 0) return;
      const { leaving } = step.from.context as ClusterContext;
      const announced = [...leaving, ...(isEvent(step, 'agents.leaving') ? [{ offerId: 'I1', agentId: 'agent0' }] : [])];
      for (const offerId of freed.flatMap((event) => event['offerIds'] as readonly string[])) {
        const agentId = announced.find((offer) => offer.offerId === offerId)?.agentId;
        assert.ok(agentId !== undefined);
        assert.ok(reportsOf(step).every((each) => each.agentId !== agentId || each.phase === 'lost' || each.phase === 'wanted'));
      }
    },
    'rebalancing moves one container at a time, never the leader, and only in a healthy cluster': () => (step) => {
      const moved = step.toldChildren.filter(({ event }) => event['cause'] === 'rebalance');
      if (moved.length === 0) return;
      const { healthy, route, leader, reports, size } = step.from.context as ClusterContext;
      const id = moved[0]?.id ?? '';
      assert.equal(moved.length, 1);
      assert.notEqual(reports[Number(id.slice(-1))]?.taskId, leader?.taskId);
      assert.deepEqual(
        [Object.values(reports).filter(({ phase }) => phase === 'member').length, healthy.length, route.container],
        [size, size, leader?.taskId],
      );
    },
    'spawns one container actor per slot, which adopts the newest stored launch of that slot': () => (step) => {
      const spawned = step.started.filter(({ slot }) => slot === 'container');
      if (step.answered?.slot !== 'loadCluster' || step.answered.state !== 'done' || !isManaging(step)) return assert.deepEqual(spawned, []);
      const { stored, size } = contextOf(step);
      assert.equal(spawned.length, size);
      for (const [slot, { input }] of spawned.entries()) {
        const given = input as ContainerInput;
        assert.equal(given.slot, slot);
        assert.equal(given.generation, stored.generation);
        assert.equal(given.adopt?.taskId, stored.intents.findLast((intent) => intent.slot === slot)?.taskId);
        assert.equal(given.keepsJupyter, given.adopt !== null && stored.route.container === given.adopt.taskId);
      }
    },
    'assigns no offer before the current framework id is stored': () => {
      let saved: unknown;
      return (step) => {
        if (step.answered?.slot === 'saveFrameworkId' && step.answered.state === 'done')
          saved = (step.answered.input as { frameworkId: string }).frameworkId;
        if (sentOf(step, 'offer.assigned').length > 0) assert.equal(saved, contextOf(step).frameworkId);
      };
    },
    'every offer is either assigned to one waiting container that it fits, or declined at once': () => {
      let open: PlacementOffer[] = [];
      return (step) => {
        if (
          isEvent(step, 'offers.received') &&
          (step.from.matches({ managing: { session: 'subscribed' } }) ||
            step.from.matches({ managing: { session: 'savingFrameworkId' } }) ||
            step.from.matches({ managing: { session: 'frameworkRemoved' } }) ||
            step.from.matches({ managing: { session: 'retryingSave' } }))
        ) {
          open = [...open, ...((step.move as { event: AnyEventObject }).event['offers'] as PlacementOffer[])];
        }
        if (isEvent(step, 'session.lost') || isEvent(step, 'session.removed')) open = [];
        if (isEvent(step, 'offer.rescinded')) open = open.filter(({ offerId }) => offerId !== 'O1');
        for (const { id, event } of step.toldChildren) {
          if (event.type === 'offer.assigned') {
            const { offerId, cpusMillis } = event['offer'] as PlacementOffer;
            assert.ok(
              open.some((candidate) => candidate.offerId === offerId),
              `${offerId} is not open`,
            );
            assert.ok(cpusMillis >= 500, `${offerId} does not suffice`);
            const before = (step.from.context as ClusterContext).reports[Number(id.slice(-1))];
            assert.equal(before?.phase, 'wanted', `${id} wants none`);
            assert.equal(contextOf(step).reports[Number(id.slice(-1))]?.phase, 'launching', `${id} could be given another`);
            open = open.toSpliced(
              open.findIndex((candidate) => candidate.offerId === offerId),
              1,
            );
          }
          if (event.type === 'offers.decline' && !isEvent(step, 'container.doubtful') && !isEvent(step, 'offer.unused')) {
            for (const offerId of event['offerIds'] as readonly string[]) {
              const place = open.findIndex((candidate) => candidate.offerId === offerId);
              assert.ok(place >= 0, `${offerId} is declined, which is not open`);
              open = open.toSpliced(place, 1);
            }
          }
        }
        const held = contextOf(step).heldOffers;
        if (isManaging(step))
          assert.deepEqual(
            open.map(({ offerId }) => offerId),
            held.map(({ offerId }) => offerId),
            'offers that are neither used nor declined',
          );
        if (step.to.matches({ managing: { session: 'subscribed' } })) assert.deepEqual(held, []);
      };
    },
    'a resource shortage is reported with figures, and shown as a state while it lasts': () => {
      let said = '';
      return (step) => {
        if (!isManaging(step)) return;
        const { shortage } = contextOf(step);
        assert.equal(step.to.matches({ managing: { placement: 'awaitingResources' } }), shortage !== '');
        if (shortage !== said && shortage !== '')
          assert.ok(fieldsOf(step, 'mesos.resources_insufficient').some(({ reason }) => reason === shortage));
        said = shortage;
      };
    },
    'an agent with launch failures is reported once, and shown as a state while it is avoided': () => {
      let known: readonly string[] = [];
      return (step) => {
        if (!isManaging(step)) return;
        const { launchFailures } = contextOf(step);
        const distrusted = avoidedAgents(launchFailures);
        assert.equal(step.to.matches({ managing: { agents: 'avoidingFailedAgents' } }), distrusted.length > 0);
        for (const agentId of distrusted)
          assert.equal(fieldsOf(step, 'agent.avoided').filter(({ agent }) => agent === agentId).length, known.includes(agentId) ? 0 : 1);
        for (const agentId of known) {
          if (distrusted.includes(agentId)) continue;
          const isProved =
            isEvent(step, 'container.changed') && reportsOf(step).some((one) => one.agentId === agentId && one.phase === 'member');
          assert.ok(
            isProved || fieldsOf(step, 'agent.readmitted').some(({ agents }) => agents.join() === known.join()),
            `${agentId} is trusted for no reason`,
          );
        }
        known = distrusted;
      };
    },
    'reconciles explicitly and implicitly after subscribing': () => (step) => {
      if (!(step.answered?.slot === 'saveFrameworkId' && step.answered.state === 'done')) return;
      const asked = sentOf(step, 'tasks.reconcile').map((event) =>
        (event['tasks'] as readonly { taskId: string }[]).map(({ taskId }) => taskId),
      );
      const known = Object.values((step.from.context as ClusterContext).reports)
        .filter(({ phase }) => phase !== 'wanted')
        .map(({ taskId }) => taskId);
      assert.deepEqual(asked, known.length > 0 ? [known, []] : [[]]);
    },
    'offers are revived when a container needs one, but a Jupyter failover goes first': () => (step) => {
      if (!isManaging(step)) return;
      const { reports, shortage, leader, route } = contextOf(step);
      const isSeeking = step.to.matches({ managing: { placement: 'awaitingOffers' } });
      const isLetting = step.to.matches({ managing: { placement: 'delayingLaunch' } });
      const lacksOne = reportsOf(step).some(({ phase }) => phase === 'wanted');
      assert.equal(isSeeking || isLetting, lacksOne && shortage === '');
      if (isLetting && !step.from.matches({ managing: { placement: 'delayingLaunch' } })) {
        const isServed = Object.values(reports).some(({ taskId, phase }) => taskId === route.container && phase !== 'lost');
        assert.ok(leader?.taskId !== route.container || !isServed);
      }
      const wasSeeking = step.from.matches({ managing: { placement: 'awaitingOffers' } });
      if (isSeeking && !wasSeeking) assert.ok(sentOf(step, 'offers.revive').length > 0);
    },
    'a status update goes to the container that owns the task, and an orphan task is killed': () => (step) => {
      if (!isEvent(step, 'task.changed') || !step.from.matches('managing')) return;
      const { news } = (step.move as { event: AnyEventObject }).event as unknown as { news: { taskId: string; phase: string } };
      const owner = Object.values((step.from.context as ClusterContext).reports).find(
        ({ taskId, phase }) => taskId === news.taskId && phase !== 'wanted' && phase !== 'lost',
      );
      const kills = sentOf(step, 'task.kill');
      if (owner !== undefined) {
        assert.deepEqual(
          step.toldChildren.map(({ id, event }) => [id, event.type]),
          [[`container-${owner.slot}`, 'task.changed']],
        );
      } else {
        const runs = news.phase === 'running' || news.phase === 'starting';
        assert.deepEqual(
          kills.map(({ taskId }) => taskId as unknown),
          runs ? [news.taskId] : [],
        );
      }
    },
    'an evicted member is killed as soon as the others form a quorum without it, and not before': () => (step) => {
      const granted = step.toldChildren
        .filter(({ event }) => event.type === 'kill.granted')
        .map(({ id }) => contextOf(step).reports[Number(id.slice(-1))]?.taskId ?? '');
      const context = contextOf(step);
      // No voter is left, so there is no quorum to preserve.
      const voteless = survivingLearners(step);
      if (voteless !== null) {
        assert.deepEqual(
          granted,
          voteless.filter((taskId) => reportsOf(step).some((report) => report.taskId === taskId)),
        );
        return;
      }
      // The membership chart has found these members empty.
      if (isEvent(step, 'membership.formationFailed') && isManaging(step)) {
        const started = reportsOf(step).filter(({ taskId, etcdStarted }) => etcdStarted && [a, b].includes(taskId));
        assert.deepEqual(granted, started.map(({ taskId }) => taskId));
        return;
      }
      for (const [k, taskId] of granted.entries())
        assert.ok(canLose(context.listed, aliveIn(context), granted.slice(0, k + 1)), `${taskId} is killed although that loses the quorum`);
      if (!isManaging(step) || !isObservation(step)) return;
      const waiting = reportsOf(step).filter(({ phase, taskId }) => phase === 'condemned' && !granted.includes(taskId));
      for (const { taskId } of waiting)
        assert.ok(!canLose(context.listed, aliveIn(context), [...granted, taskId]), `${taskId} could be killed`);
    },
    'an unreachable container is released only when etcd no longer lists its member': () => (step) => {
      const removed = step.toldChildren.filter(({ event }) => event.type === 'member.removed');
      for (const { id } of removed) {
        const { taskId, phase } = contextOf(step).reports[Number(id.slice(-1))] ?? report(0, 'wanted');
        assert.ok(phase === 'outOfReach' || phase === 'abandoned', `${taskId} is ${phase}`);
        assert.ok(!wasFormed(step) || (isEvent(step, 'members.listed') && !contextOf(step).listed.some(({ name }) => name === taskId)));
      }
      if (!isEvent(step, 'members.listed') || !isManaging(step)) return;
      const due = reportsOf(step).filter(
        ({ phase, taskId }) =>
          (phase === 'outOfReach' || phase === 'abandoned') && !contextOf(step).listed.some(({ name }) => name === taskId),
      );
      assert.equal(removed.length, due.length);
    },
    'only the leader is notified that it leads, and only the routed container that it hosts Jupyter': () => (step) => {
      for (const { id, event } of step.toldChildren) {
        const { taskId } = contextOf(step).reports[Number(id.slice(-1))] ?? { taskId: '' };
        if (event.type === 'leader.gained' || event.type === 'leader.lost')
          assert.equal(event.type === 'leader.gained', taskId === contextOf(step).leader?.taskId);
        if (event.type === 'jupyter.exposed' || event.type === 'jupyter.withdrawn')
          assert.equal(event.type === 'jupyter.exposed', taskId === contextOf(step).route.container);
      }
    },
    'no task has two hostnames, none is cleared unless all members are dead, and the leader is NAME-0': () => {
      return (step) => {
        const { names, leader, reports } = contextOf(step);
        const holders = names.filter((holder) => holder !== null);
        assert.equal(new Set(holders).size, holders.length);
        if (step.answered?.slot !== 'loadCluster') {
          const before = (step.from.context as ClusterContext).names;
          const areForgotten = step.answered?.slot === 'clearNames' && step.answered.state === 'done';
          if (areForgotten) assert.deepEqual(holders, []);
          else assert.ok(holders.length >= before.filter((holder) => holder !== null).length, 'a name is forgotten');
        }
        const leading = Object.values(reports).find(({ taskId }) => taskId === leader?.taskId);
        if (step.to.matches({ managing: { hostnames: 'upToDate' } }) && (leading?.phase === 'member' || leading?.phase === 'joining'))
          assert.equal(names[0], leader?.taskId);
      };
    },
    'a hosts table lists each present container once, and is written to exactly those that lack it': () => {
      let has: Record<string, string> = {};
      return (step) => {
        // The result of an audit replaces what was known, but only once the audit has finished.
        const isAudited = step.from.matches({ managing: { hostnames: 'republishing' } }) && !step.to.matches({ managing: { hostnames: 'republishing' } });
        if (isAudited && (step.move?.kind === 'wait' || step.answered?.slot === 'publishNames')) has = {};
        // All containers have died with their tables, although the model reuses their task ids.
        if (step.answered?.slot === 'clearNames' && step.move?.kind === 'answer') has = {};
        if (step.answered?.slot === 'publishNames' && step.move?.kind === 'answer') {
          const { table, written } = step.move.output as { table: string; written: readonly string[] };
          for (const taskId of written) has[taskId] = table;
        }
        for (const { slot, input } of step.started) {
          if (slot !== 'publishNames') continue;
          const { names, table, nodes } = input as { names: NameTable; table: string; nodes: readonly ReachableNode[] };
          assert.deepEqual(names, contextOf(step).names);
          const addresses = [...parseHostsTable(table, 'c').values()];
          assert.equal(new Set(addresses).size, addresses.length, 'one address twice');
          const present = reportsOf(step).filter(
            ({ phase, taskId }) =>
              phase === 'joining' || phase === 'member' || (phase === 'outOfReach' && contextOf(step).healthy.includes(taskId)),
          );
          for (const { taskId, address } of present)
            // Addresses are unique in the network. If two reports claim the same one, only the newer container has it.
            if (names.includes(taskId) && !reportsOf(step).some((other) => other.taskId !== taskId && other.address === address))
              assert.ok(addresses.includes(address ?? ''), `${taskId} is missing`);
          assert.deepEqual(
            nodes.map(({ taskId }) => taskId).toSorted(),
            present
              .map(({ taskId }) => taskId)
              .filter((taskId) => has[taskId] !== table || step.to.matches({ managing: { hostnames: 'republishing' } }))
              .toSorted(),
          );
          assert.ok(nodes.length > 0);
        }
      };
    },
    'a failure to write a hosts table is reported once per reason': () => (step) => {
      if (step.answered?.slot !== 'publishNames' || step.move?.kind !== 'answer') return;
      const { publishErrors } = step.move.output as { publishErrors: readonly string[] };
      const known = (step.from.context as ClusterContext).publishErrors;
      assert.deepEqual(
        fieldsOf(step, 'names.publish_failed'),
        publishErrors.filter((why) => !known.includes(why)).map((reason) => ({ reason })),
      );
    },
    'the address of a dead container is dropped as soon as another container has it': () => (step) => {
      const { addresses } = contextOf(step);
      const living = reportsOf(step).filter(({ phase, address }) => phase !== 'lost' && address !== null);
      for (const [taskId, address] of Object.entries(addresses)) {
        const others = living.filter((other) => other.address === address && other.taskId !== taskId);
        if (others.length > 0)
          assert.ok(
            living.some((own) => own.taskId === taskId),
            `${taskId} is dead, and its address is ${others[0]?.taskId ?? ''}'s`,
          );
      }
    },
    'the hosts tables are audited periodically':
      () =>
      ({ to }, run) => {
        if (to.matches({ managing: { hostnames: 'upToDate' } }))
          assert.ok(run.pending.includes('xstate.after.namesAuditMs.cluster.managing.hostnames.upToDate'));
      },
    'every actor that depends on the set of containers is notified of each change': () => (step) => {
      if (!isEvent(step, 'container.changed') || !step.from.matches('managing')) return;
      const presentOr = (isInitialMember: (report: ContainerReport) => boolean): readonly string[] =>
        reportsOf(step)
          .filter(({ address }) => address !== null)
          .filter(({ taskId, etcdStarted }) => etcdStarted || contextOf(step).folders[taskId] === 'shared')
          .filter((report) => {
            const { phase, taskId } = report;
            const isHealthy = contextOf(step).healthy.includes(taskId);
            return phase === 'joining' || phase === 'member' || (phase === 'outOfReach' && (isHealthy || isInitialMember(report)));
          })
          .map(({ taskId }) => taskId);
      const present = presentOr(() => false).filter((taskId) => contextOf(step).folders[taskId] !== 'foreign');
      const idsIn = (type: string, field: string): readonly string[] =>
        sentOf(step, type).flatMap((told) => (told[field] as readonly { taskId: string }[]).map((one) => one.taskId));
      // Until this daemon knows of an election, unreachable initial members stay wanted: they may have elected a leader.
      assert.deepEqual(
        idsIn('members.wanted', 'wanted'),
        presentOr(({ etcdStarted }) => etcdStarted && !wasFormed(step)),
      );
      // The storage actor gets the nodes in slot order, and the snapshots actor gets the healthy ones first.
      const healthy = present.filter((id) => contextOf(step).healthy.includes(id));
      assert.deepEqual(idsIn('nodes.changed', 'nodes'), [...present, ...new Set([...healthy, ...present])]);
      assert.deepEqual(
        sentOf(step, 'container.gone').map((event) => event['taskId'] as unknown),
        [
          ...reportsOf(step).flatMap(({ phase, taskId }) => (phase === 'lost' ? taskId : [])),
          ...(step.to.matches({ managing: { membership: 'recreatingEtcd' } }) &&
          !step.from.matches({ managing: { membership: 'recreatingEtcd' } })
            ? [(step.from.context as ClusterContext).route.container].filter((container) => container !== null)
            : []),
        ],
      );
      const spared = idsIn('members.wanted', 'spared');
      for (const one of reportsOf(step)) if (one.phase === 'condemned' && one.etcdStarted) assert.ok(spared.includes(one.taskId));
    },
    'the failover chart learns the roster and the lost containers before the leader': () => (step) => {
      const types = step.toldChildren.flatMap(({ id, event }) => (id === 'failover' ? event.type : []));
      if (!isObservation(step) || !types.includes('leader.changed')) return;
      const before = types.slice(0, types.indexOf('leader.changed'));
      assert.equal(before.filter((type) => type === 'container.gone').length, reportsOf(step).filter(({ phase }) => phase === 'lost').length);
      const hostsIn = ({ context }) => context.roster.hosts.map(({ taskId }) => taskId).join();
      assert.ok(before.includes('roster.changed') || hostsIn(step.from) === hostsIn(step.to));
    },
    'etcd is started only in the requested containers': () => (step) => {
      const starts = step.toldChildren.filter(({ event }) => event.type === 'etcd.start');
      if (!isEvent(step, 'membership.bootstrap') && !isEvent(step, 'member.start')) return assert.deepEqual(starts, []);
      const event = (step.move as { event: AnyEventObject }).event;
      const named = event.type === 'member.start' ? [event['taskId']] : (event['taskIds'] as readonly string[]);
      const expected = Object.values((step.from.context as ClusterContext).reports)
        .filter(({ taskId }) => named.includes(taskId))
        .map(({ slot }) => `container-${slot}`);
      if (step.from.matches('managing')) assert.deepEqual(starts.map(({ id }) => id).toSorted(), expected.toSorted());
      for (const { event: start } of starts) assert.equal(start['initialClusterState'], event.type === 'member.start' ? 'existing' : 'new');
    },
    'only a responsive voter is notified that it has joined': () => (step) => {
      const told = step.toldChildren.filter(({ event }) => event.type === 'member.joined').map(({ id }) => id);
      if (told.length === 0 && !(isObservation(step) && isManaging(step))) return;
      const due = reportsOf(step).filter(
        ({ phase, taskId, etcdStarted }) =>
          phase === 'joining' &&
          (etcdStarted || contextOf(step).folders[taskId] !== 'foreign') &&
          contextOf(step).healthy.includes(taskId) &&
          contextOf(step).listed.some(({ name, isLearner }) => name === taskId && !isLearner),
      );
      assert.deepEqual(
        told,
        due.map(({ slot }) => `container-${slot}`),
      );
    },
    'the quorum counts as lost only if etcd has no leader for the timeout, or its majority is dead': () => {
      let sinceMs: number | null = null;
      return (step) => {
        if (!isManaging(step) || step.to.matches({ managing: { leadership: 'elected' } })) sinceMs = null;
        else sinceMs ??= step.atMs;
        if (!step.to.matches({ managing: { membership: 'quorumLost' } }) || step.from.matches({ managing: { membership: 'quorumLost' } }))
          return;
        // If the majority is known to be dead, the timeout does not apply.
        if (step.answered?.slot === 'recovery') return assert.partialDeepStrictEqual(step.move, { output: { step: { kind: 'confirm' } } });
        const isRetrying = step.from.matches({ managing: { membership: { forcingNewCluster: 'retryingForce' } } });
        assert.ok(isRetrying ? hasDeadMajority(contextOf(step)) : sinceMs !== null && step.atMs - sinceMs >= limits.quorumLossMs);
        if (!isRetrying && contextOf(step).isOverloaded && mayLive(contextOf(step)).length >= size)
          assert.ok(step.atMs - (sinceMs ?? 0) >= limits.quorumLossMs + overloadGraceMs, 'the members may only be slow');
        const phases = reportsOf(step).flatMap(({ taskId, phase }) => (mayLive(contextOf(step)).includes(taskId) ? phase : []));
        const isStranded = phases.length > 0 && phases.every((phase) => ['launching', 'outOfReach', 'abandoned'].includes(phase));
        assert.ok(isFormed(contextOf(step)) || isStranded, 'the bootstrap can still start again by itself');
        assert.ok(aliveIn(contextOf(step)).length < 2, 'a majority answers');
      };
    },
    'a new etcd cluster is bootstrapped as soon as all old members are dead, and not before': () => (step) => {
      const context = contextOf(step);
      const begins = step.to.matches({ managing: { membership: 'recreatingEtcd' } });
      if (begins && !step.from.matches({ managing: { membership: 'recreatingEtcd' } })) {
        assert.equal(Object.keys(context.reports).length, context.size, 'a slot has not reported yet');
        assert.deepEqual(mayLive(context), [], 'a member may still be running');
        assert.equal(fieldsOf(step, 'etcd.all_members_lost').length, 1);
        const route = (step.from.context as ClusterContext).route.container;
        if (route !== null && step.move?.kind === 'event' && step.move.event.type === 'container.changed')
          assert.ok(
            sentOf(step, 'container.gone').some((event) => event['taskId'] === route),
            'the route to the dead container stays open',
          );
      }
      for (const { slot } of step.started)
        if (slot === 'clearNames') assert.equal(context.route.container, null, 'the route is still open');
      const resets = sentOf(step, 'members.dead');
      assert.equal(resets.length, step.answered?.slot === 'clearNames' && step.answered.state === 'done' && isManaging(step) ? 1 : 0);
      if (isManaging(step) && isFormed(context) && Object.keys(context.reports).length === context.size && mayLive(context).length === 0)
        assert.ok(begins, 'all members are dead, but no new cluster is bootstrapped');
    },
    'when Mesos removes the framework, the route closes, offers are dropped, and every container is notified': () => (step) => {
      if (!isEvent(step, 'session.removed') || !step.from.matches('managing')) return;
      const context = step.from.context as ClusterContext;
      assert.deepEqual(contextOf(step).heldOffers, []);
      assert.equal(sentOf(step, 'framework.removed').length, Object.keys(context.reports).length);
      assert.deepEqual(sentOf(step, 'leader.changed'), [{ type: 'leader.changed', leader: null }]);
      assert.deepEqual(
        sentOf(step, 'jupyter.died').map((event) => event['taskId'] as unknown),
        context.route.container === null ? [] : [context.route.container],
      );
    },
    'the id that replaces a removed framework is stored only after the executor shutdown period': () => {
      let removedAtMs: number | null = null;
      return (step) => {
        if (isEvent(step, 'session.removed') && step.from.matches('managing')) removedAtMs = step.atMs;
        for (const { slot } of step.started)
          if (slot === 'saveFrameworkId' && removedAtMs !== null) assert.ok(step.atMs - removedAtMs >= limits.executorShutdownMs);
      };
    },
    'the tasks of a lost agent are reconciled': () => (step) => {
      if (!isEvent(step, 'agent.failed') || !step.from.matches('managing')) return;
      const there = Object.values((step.from.context as ClusterContext).reports).filter(
        ({ agentId, phase }) => agentId === 'agent0' && phase !== 'wanted',
      );
      assert.deepEqual(
        sentOf(step, 'tasks.reconcile').flatMap((event) => (event['tasks'] as readonly { taskId: string }[]).map(({ taskId }) => taskId)),
        there.map(({ taskId }) => taskId),
      );
    },
    'when the storage recovers, the leader is sent to the failover actor again': () => (step) => {
      const { leader, reports, folders } = contextOf(step);
      const leads = Object.values(reports).some(
        (report) => report.taskId === leader?.taskId && report.address !== null && isProvisioned(report),
      );
      if (isEvent(step, 'storage.changed') && step.to.matches({ managing: { storage: 'available' } })) {
        if ((step.move as { event: AnyEventObject }).event['available'] === true)
          assert.equal(sentOf(step, 'leader.changed').length, leads || folders[leader?.taskId ?? ''] === 'foreign' ? 1 : 0);
      }
    },
    'the rollout, the failover chart and every container know whether the host is overloaded': () => (step) => {
      const { isOverloaded, size } = contextOf(step);
      for (const { slot, input } of step.started) if (slot === 'container') assert.partialDeepStrictEqual(input, { isOverloaded });
      if (!isEvent(step, 'load.changed')) assert.equal(isOverloaded, (step.from.context as ClusterContext).isOverloaded);
      else assert.equal(sentOf(step, 'load.changed').length, isManaging(step) ? size + 3 : 1);
    },
    'an unused offer is declined at once': () => (step) => {
      if (!isEvent(step, 'offer.unused') || !step.from.matches('managing')) return;
      assert.deepEqual(step.toldChildren, [{ id: 'mesosSession', event: { type: 'offers.decline', offerIds: ['O1'], refuseSeconds: 0 } }]);
    },
    'a deposed daemon reports the loss of its lease and stops': () => (step) => {
      if (!isEvent(step, 'daemon.deposed') || step.from.matches('tearingDown')) return;
      assert.equal(step.to.value, 'deposed');
      assert.deepEqual(fieldsOf(step, 'daemon.lease_lost'), [{ reason: 'the lease ran out' }]);
    },
    'an unresponsive leader is evicted if the other members form a quorum': () => (step) => {
      if (!isEvent(step, 'leader.silent') || !step.from.matches('managing')) return;
      const context = step.from.context as ClusterContext;
      const silent = context.listed.find(({ id }) => id === ((step.move as { event: AnyEventObject }).event['memberId'] as string))?.name;
      const owner = Object.values(context.reports).find(({ taskId }) => taskId === silent);
      const due = owner !== undefined && !mayBeSlow(context, owner.taskId) && canLose(context.listed, aliveIn(context), [owner.taskId]);
      assert.deepEqual(
        step.toldChildren.map(({ id, event }) => [id, event.type]),
        due ? [[`container-${owner.slot}`, 'condemn']] : [],
      );
    },
    'an unresponsive container is evicted only while the others form a quorum': () => (step) => {
      if (!isEvent(step, 'container.silent') || !step.from.matches('managing')) return;
      const { listed, reports } = step.from.context as ClusterContext;
      const condemned = step.toldChildren.filter(({ event }) => event.type === 'condemn').map(({ id }) => id);
      const isKnown = Object.values(reports).some(({ taskId }) => taskId === a);
      assert.deepEqual(condemned, isKnown && !mayBeSlow(contextOf(step), a) && canLose(listed, aliveIn(step.from.context as ClusterContext), [a]) ? ['container-0'] : []);
    },
    'the failover actor is notified at once if Jupyter dies, but not if another service does': () => (step) => {
      if (!isEvent(step, 'container.died') || !step.from.matches('managing')) return;
      const { taskId, service } = (step.move as { event: AnyEventObject }).event as unknown as { taskId: string; service: string };
      const told = step.toldChildren.filter(({ event }) => event.type === 'jupyter.died').map(({ id, event }) => [id, event['taskId']]);
      assert.deepEqual(told, service === 'jupyter' ? [['failover', taskId]] : []);
    },
    "an eviction request goes to the container's actor, or is confirmed at once if no actor owns the task": () => (step) => {
      if (!isEvent(step, 'service.condemn') || !step.from.matches('managing')) return;
      const { taskId } = (step.move as { event: AnyEventObject }).event as unknown as { taskId: string };
      const owner = Object.values((step.from.context as ClusterContext).reports).find((known) => known.taskId === taskId);
      const told = owner === undefined ? [['failover', 'container.gone']] : [[`container-${owner.slot}`, 'condemn']];
      assert.deepEqual(
        step.toldChildren.map(({ id, event }) => [id, event.type]),
        owner !== undefined && mayBeSlow(contextOf(step), taskId) ? [] : told,
      );
    },
    'a stored cluster of another size is refused and left untouched, unless an operator scaled it': () => (step) => {
      assert.equal(contextOf(step).names.length, contextOf(step).size);
      if (step.answered?.slot !== 'loadCluster' || step.move?.kind !== 'answer') return;
      const { names, commands, intents } = step.move.output as StoredCluster;
      const { size: before } = step.from.context as ClusterContext;
      assert.equal(step.to.value === 'sizeMismatch', commands.size === null && names.length !== 0 && names.length !== before);
      if (step.to.value === 'sizeMismatch') return assert.deepEqual([step.started, step.toldChildren], [[], []]);
      // During a scale-down, the size includes the surplus containers that are still stored.
      const wanted = commands.size === null ? before : Math.max(commands.size, ...intents.map(({ slot }) => slot + 1));
      assert.equal(contextOf(step).size, wanted);
      assert.deepEqual(contextOf(step).names.slice(0, names.length), names.length === 0 ? [] : names);
    },
  },
});
