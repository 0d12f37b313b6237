/**
 * Translates the statecharts' ids to the values that programs and stored data rely on. The ids are code, and may change. What the status,
 * the operator API, a logged event and a stored incident show keeps its released value.
 */

/** The charts whose states are shown. */
export type ShownChart = 'cluster' | 'container' | 'mesosSession';

/** For each parent state's path, the released keys of those of its children that have another key now. */
type ReleasedKeys = Readonly<Record<string, Readonly<Record<string, string>>>>;

export const releasedKeys: Readonly<Record<ShownChart, ReleasedKeys>> = {
  cluster: {
    '': {
      acquiringLease: 'takingCharge',
      retryingLease: 'takingChargeAgain',
      retryingLoad: 'loadingAgain',
      managing: 'serving',
      sizeMismatch: 'refused',
      teardownFailed: 'notTornDown',
    },
    managing: { containers: 'life', hostnames: 'naming', route: 'service' },
    'managing.containers': { monitoring: 'running' },
    'managing.session': { savingFrameworkId: 'recording', retryingSave: 'recordingAgain', frameworkRemoved: 'removed' },
    'managing.session.frameworkRemoved': { resubscribing: 'unsubscribed', awaitingTaskShutdown: 'subscribed' },
    'managing.placement': {
      allPlaced: 'enough',
      delayingLaunch: 'lettingJupyterMove',
      awaitingOffers: 'seekingOffers',
      awaitingResources: 'tooFewResources',
    },
    'managing.agents': { allUsable: 'trusted', avoidingFailedAgents: 'distrusted' },
    'managing.membership': {
      bootstrapping: 'forming',
      complete: 'whole',
      forcingNewCluster: 'rebuilding',
      recreatingEtcd: 'beginningAnew',
    },
    'managing.membership.forcingNewCluster': { forcing: 'asking', retryingForce: 'askingAgain', awaitingLeader: 'rebuilt' },
    'managing.membership.quorumLost': { awaitingOperator: 'waiting', probingSurvivors: 'asking' },
    'managing.membership.recreatingEtcd': { closingRoute: 'closing', clearingHostnames: 'forgetting', retryingClear: 'forgettingAgain' },
    'managing.leadership': { awaitingFirstLeader: 'unknown', toleratingOverload: 'slow', elected: 'settled' },
    'managing.maintenance': {
      savingCommand: 'recording',
      retryingSave: 'recordingAgain',
      idle: 'watching',
      unbalanced: 'crowded',
      awaitingRebalanceOffer: 'seekingRoom',
      evacuatingKernels: 'evacuating',
      transferringLeadership: 'handingOver',
      awaitingReports: 'pausing',
    },
    'managing.maintenance.evacuatingKernels': { awaitingKernels: 'waiting' },
    'managing.hostnames': {
      upToDate: 'current',
      republishing: 'auditing',
      delayingPublish: 'lettingJupyterMove',
      checkingResult: 'checking',
      retryingPublish: 'publishingAgain',
    },
    'managing.route': { closed: 'withdrawn', open: 'exposed', unresponsive: 'silent' },
    paused: { savingPause: 'recording', retryingPause: 'recordingAgain', awaitingResume: 'holding', retryingResume: 'resumingAgain' },
    tearingDown: { removingFramework: 'asking', retryingRemoval: 'askingAgain' },
  },
  container: {
    '': {
      awaitingOffer: 'wanted',
      retryingOffer: 'wantedAgain',
      evicting: 'condemned',
      stoppingWithFramework: 'ending',
      unreachable: 'outOfReach',
      retryingCleanup: 'replacingAgain',
      backingOff: 'holdingBack',
    },
    launching: { awaitingTask: 'accepted', overdue: 'late', unconfirmed: 'doubtful' },
    alive: { retryingProvision: 'provisioningAgain', savingHostKey: 'pinned', retryingSave: 'pinnedAgain' },
    'alive.joiningEtcd': {
      awaitingTurn: 'waitingForTurn',
      savingStart: 'recording',
      retryingSave: 'recordingAgain',
      startingEtcd: 'starting',
      retryingStart: 'startingAgain',
    },
    evicting: { awaitingQuorum: 'waiting' },
    abandoned: { awaitingMemberRemoval: 'waiting' },
    unreachable: { awaitingMemberRemoval: 'waiting' },
  },
  mesosSession: {
    '': { superseded: 'failedOver', frameworkRemoved: 'tornDown' },
    'connected.subscribed': { receivingHeartbeats: 'hearing' },
  },
};

const releasedActors: Readonly<Record<string, string>> = { failover: 'gateway', fenceLostLeader: 'guardRoute', daemonLease: 'watchCharge' };

/** The released name of one of the cluster chart's child actors. */
export const releasedActor = (id: string): string => releasedActors[id] ?? id;

/** The released path of one state. */
export function releasedPath(chart: ShownChart, path: string): string {
  return path
    .split('.')
    .map((key, depth, keys) => releasedKeys[chart][keys.slice(0, depth).join('.')]?.[key] ?? key)
    .join('.');
}

/** Formats a state value as the released paths of its leaves, such as `serving.membership.whole; serving.leadership.settled`. */
export function releasedState(chart: ShownChart, value: unknown): string {
  return leafPaths(value)
    .map((path) => releasedPath(chart, path))
    .join('; ');
}

function leafPaths(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  // A region without child states has the value `{}`.
  return Object.entries(value ?? {}).flatMap(([key, inner]) => {
    const paths = leafPaths(inner);
    return paths.length === 0 ? key : paths.map((path) => `${key}.${path}`);
  });
}
