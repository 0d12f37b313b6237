/**
 * Converts recordings and stored incidents of 0.8.0 and earlier, as they are read. Their facts have other state names and no tags. Until
 * 0.7.0, the statecharts and three actors had those names too.
 */
import { applyChanges, asItIs, changesBetween } from '#inspector/changes.ts';
import type { Change, Json, RecordingLine, StateDefinition } from '#inspector/feed-format.ts';
import { isRecord } from '#inspector/is-record.ts';
import { withTags, type ReportedChart } from '../domain/monitoring/tags.ts';
import type { ClusterFacts } from './facts.ts';

type Renames = Readonly<Record<string, string>>;

/** For each parent state's current path, the former and the current keys of its renamed children. */
const renamedKeys: Readonly<Record<ReportedChart, Readonly<Record<string, Renames>>>> = {
  cluster: {
    '': {
      takingCharge: 'acquiringLease',
      takingChargeAgain: 'retryingLease',
      loadingAgain: 'retryingLoad',
      serving: 'managing',
      refused: 'sizeMismatch',
      notTornDown: 'teardownFailed',
    },
    managing: { life: 'containers', naming: 'hostnames', service: 'route' },
    'managing.containers': { running: 'monitoring' },
    'managing.session': { recording: 'savingFrameworkId', recordingAgain: 'retryingSave', removed: 'frameworkRemoved' },
    'managing.session.frameworkRemoved': { unsubscribed: 'resubscribing', subscribed: 'awaitingTaskShutdown' },
    'managing.placement': {
      enough: 'allPlaced',
      lettingJupyterMove: 'delayingLaunch',
      seekingOffers: 'awaitingOffers',
      tooFewResources: 'awaitingResources',
    },
    'managing.agents': { trusted: 'allUsable', distrusted: 'avoidingFailedAgents' },
    'managing.membership': {
      forming: 'bootstrapping',
      whole: 'complete',
      rebuilding: 'forcingNewCluster',
      beginningAnew: 'recreatingEtcd',
    },
    'managing.membership.forcingNewCluster': { asking: 'forcing', askingAgain: 'retryingForce', rebuilt: 'awaitingLeader' },
    'managing.membership.quorumLost': { waiting: 'awaitingOperator', asking: 'probingSurvivors' },
    'managing.membership.recreatingEtcd': { closing: 'closingRoute', forgetting: 'clearingHostnames', forgettingAgain: 'retryingClear' },
    'managing.leadership': { unknown: 'awaitingFirstLeader', slow: 'toleratingOverload', settled: 'elected' },
    'managing.maintenance': {
      recording: 'savingCommand',
      recordingAgain: 'retryingSave',
      watching: 'idle',
      crowded: 'unbalanced',
      seekingRoom: 'awaitingRebalanceOffer',
      evacuating: 'evacuatingKernels',
      handingOver: 'transferringLeadership',
      pausing: 'awaitingReports',
    },
    'managing.maintenance.evacuatingKernels': { waiting: 'awaitingKernels' },
    'managing.hostnames': {
      current: 'upToDate',
      auditing: 'republishing',
      lettingJupyterMove: 'delayingPublish',
      checking: 'checkingResult',
      publishingAgain: 'retryingPublish',
    },
    'managing.route': { withdrawn: 'closed', exposed: 'open', silent: 'unresponsive' },
    paused: { recording: 'savingPause', recordingAgain: 'retryingPause', holding: 'awaitingResume', resumingAgain: 'retryingResume' },
    tearingDown: { asking: 'removingFramework', askingAgain: 'retryingRemoval' },
  },
  container: {
    '': {
      wanted: 'awaitingOffer',
      wantedAgain: 'retryingOffer',
      condemned: 'evicting',
      ending: 'stoppingWithFramework',
      outOfReach: 'unreachable',
      replacingAgain: 'retryingCleanup',
      holdingBack: 'backingOff',
    },
    launching: { accepted: 'awaitingTask', late: 'overdue', doubtful: 'unconfirmed' },
    alive: { provisioningAgain: 'retryingProvision', pinned: 'savingHostKey', pinnedAgain: 'retryingSave' },
    'alive.joiningEtcd': {
      waitingForTurn: 'awaitingTurn',
      recording: 'savingStart',
      recordingAgain: 'retryingSave',
      starting: 'startingEtcd',
      startingAgain: 'retryingStart',
    },
    evicting: { waiting: 'awaitingQuorum' },
    abandoned: { waiting: 'awaitingMemberRemoval' },
    unreachable: { waiting: 'awaitingMemberRemoval' },
  },
  mesosSession: {
    '': { failedOver: 'superseded', tornDown: 'frameworkRemoved' },
    'connected.subscribed': { hearing: 'receivingHeartbeats' },
  },
};

const renamedActors: Renames = { gateway: 'failover', guardRoute: 'fenceLostLeader', watchCharge: 'daemonLease' };

/** A top-level state that identifies a former chart, because another program may have a machine with the same id. */
const markers: Renames = { cluster: 'takingChargeAgain', container: 'wantedAgain', mesosSession: 'failedOver' };

/** A state's id in JSON, also as the end of a timer's id. An event may have the same name as a state. */
const stateIds = /(?<!"(?:code|type|event|eventType)":")\b(?:cluster|container|mesosSession)\.[\w.]+(?=")/g;

/** Appends a former key to the current path of its parent. */
const descend = (chart: ReportedChart, parent: readonly string[], key: string): readonly string[] => [
  ...parent,
  renamedKeys[chart][parent.join('.')]?.[key] ?? key,
];

export const currentPath = (chart: ReportedChart, path: string): string =>
  path
    .split('.')
    .reduce<readonly string[]>((parent, key) => descend(chart, parent, key), [])
    .join('.');

function currentValue(chart: ReportedChart, value: unknown, parent: readonly string[] = []): Json {
  if (typeof value === 'string') return descend(chart, parent, value).at(-1) ?? value;
  return Object.fromEntries(
    Object.entries(value ?? {}).map(([key, inner]) => {
      const path = descend(chart, parent, key);
      return [path.at(-1), currentValue(chart, inner, path)];
    }),
  ) as Json;
}

const currentSnapshot = (chart: ReportedChart, snapshot: unknown): unknown =>
  isRecord(snapshot) && 'value' in snapshot ? { ...snapshot, value: currentValue(chart, snapshot['value']) } : snapshot;

const isFormer = (facts: unknown): facts is ClusterFacts =>
  isRecord(facts) && 'exposure' in facts && 'masters' in facts && !('tags' in facts);

function currentFacts(facts: unknown): unknown {
  if (!isFormer(facts)) return facts;
  const convert = (chart: ReportedChart, part: { readonly state: string }): object => ({
    ...withTags(chart, part),
    state: part.state.replaceAll(/[\w.]+/g, (path) => currentPath(chart, path)),
  });
  return {
    ...convert('cluster', facts),
    masters: convert('mesosSession', facts.masters),
    containers: Object.fromEntries(Object.entries(facts.containers).map(([slot, container]) => [slot, convert('container', container)])),
  };
}

/** Returns a function that converts the lines of one recording. It needs all of them in order, because most hold only changes. */
export function createNameConverter(): (line: RecordingLine) => RecordingLine {
  const chartsByDefinition = new Map<string | undefined, ReportedChart>();
  const ids = new Map<string, string>();
  /** The actors of former charts and the facts, as they were recorded. */
  const actors = new Map<string, { readonly chart: ReportedChart; snapshot: unknown }>();
  let facts: unknown = null;

  const convertState = (chart: ReportedChart, state: StateDefinition, path: readonly string[]): StateDefinition => {
    if (state.id.startsWith(`${chart}.`)) ids.set(state.id, [chart, ...path].join('.'));
    const states = state.states.map((child) => convertState(chart, child, descend(chart, path, child.key)));
    return { ...state, key: path.at(-1) ?? state.key, states };
  };

  const convertActor = <Actor extends { sessionId: string; name: string; definitionId?: string; snapshot?: unknown }>(
    actor: Actor,
  ): Actor => {
    const { sessionId, name, snapshot } = actor;
    const chart = chartsByDefinition.get(actor.definitionId);
    if (chart === undefined) actors.delete(sessionId);
    else actors.set(sessionId, { chart, snapshot });
    return {
      ...actor,
      ...(ids.size > 0 && Object.hasOwn(renamedActors, name) && { name: renamedActors[name] }),
      ...(chart !== undefined && snapshot !== undefined && { snapshot: currentSnapshot(chart, snapshot) }),
    };
  };

  const apply = (value: unknown, changes: readonly Change[]): unknown => applyChanges(value as Json, changes);

  const convert = (line: RecordingLine): unknown => {
    switch (line.type) {
      case 'definition': {
        const { id, machineId, root } = line.definition;
        if (!root.states.some(({ key }) => key === markers[machineId])) return line;
        const chart = machineId as ReportedChart;
        chartsByDefinition.set(id, chart);
        return { ...line, definition: { ...line.definition, root: convertState(chart, root, []) } };
      }
      case 'frame':
        facts = line.facts;
        return { ...line, facts: currentFacts(facts), actors: line.actors.map(convertActor) };
      case '@xstate.actor':
        return convertActor(line);
      case '@xstate.snapshot': {
        const actor = actors.get(line.sessionId);
        if (actor === undefined) return line;
        const { chart, snapshot: before } = actor;
        actor.snapshot = apply(before, line.changes);
        return {
          ...line,
          changes: changesBetween(currentSnapshot(chart, before), currentSnapshot(chart, actor.snapshot), asItIs),
          ...(line.passed !== undefined && { passed: line.passed.map((value) => currentValue(chart, value)) }),
        };
      }
      case '@inspector.facts': {
        const before = facts;
        facts = apply(before, line.changes);
        return isFormer(facts) ? { ...line, changes: changesBetween(currentFacts(before), currentFacts(facts), asItIs) } : line;
      }
      default:
        return line;
    }
  };

  return (line) => {
    const converted = convert(line);
    return (
      ids.size === 0 ? converted : JSON.parse(JSON.stringify(converted).replaceAll(stateIds, (id) => ids.get(id) ?? id))
    ) as RecordingLine;
  };
}
