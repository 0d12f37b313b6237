/** What code outside a statechart may ask of its state. The status and the inspector's facts list the tags of the active states. */

/** The tags of the cluster's statechart. */
export type ClusterTag =
  /** The stored state is being read, so the context is not current. */
  | 'loading'
  /** The daemon is active and manages the containers. */
  | 'managing'
  | 'paused'
  /** The cluster is still paused, until the resume command is stored. */
  | 'resuming'
  /** An operator's command has been accepted, but is not stored yet. */
  | 'savingCommand'
  /** Mesos has accepted the subscription, and the framework id is stored. */
  | 'subscribed'
  | 'bootstrapping'
  | 'membershipComplete'
  | 'forcingNewCluster'
  | 'leaderElected'
  | 'transferringLeadership'
  /** Containers share an agent, and a rebalancing may move one. */
  | 'unbalanced'
  /** A planned change selects a container, removes it, or waits for the reports of its last step. */
  | 'movingContainer'
  /** A planned removal waits for the container's work. */
  | 'evacuatingKernels'
  /** Every container is known to have the current hosts table. */
  | 'hostnamesCurrent'
  /** The route is open, and Jupyter responds to its probes. */
  | 'jupyterServing'
  /** The route is open, but Jupyter misses its probes. */
  | 'jupyterUnresponsive'
  | 'storageAvailable'
  | 'storageUnavailable'
  | 'quorumLost'
  /** The quorum is lost, and no operator's recovery is in progress. */
  | 'awaitingRecovery'
  /** The quorum is lost, and Regent has found nothing that it may recover by itself. */
  | 'awaitingOperator'
  | 'tearingDown'
  | 'tornDown'
  /** Another daemon has taken over, or a child actor has failed. */
  | 'deposed';

/** `member`: a voter in service, and not one that is unreachable, being adopted or being evicted. */
export type ContainerTag = 'adopting' | 'member';

export type MesosSessionTag = 'connected' | 'subscribed' | 'receivingHeartbeats';

/** The states that have each tag, by their names in 0.8.0 and earlier. It lists only the tags that commands and the inspector test. */
const formerStates = {
  cluster: {
    loading: /^loading/,
    managing: /^serving/,
    paused: /^paused\./,
    resuming: /^paused\.resuming/,
    savingCommand: /^paused\.(?!holding)|maintenance\.recording/,
    subscribed: /session\.subscribed/,
    bootstrapping: /membership\.forming/,
    membershipComplete: /membership\.whole/,
    forcingNewCluster: /membership\.rebuilding/,
    quorumLost: /membership\.quorumLost/,
    awaitingOperator: /quorumLost\.waiting/,
    unbalanced: /maintenance\.(crowded|seekingRoom)/,
    movingContainer: /maintenance\.(seekingRoom|evacuating|pausing)/,
    evacuatingKernels: /maintenance\.evacuating/,
  } satisfies Partial<Record<ClusterTag, RegExp>>,
  container: { adopting: /^adopting/, member: /^alive\.member/ } satisfies Record<ContainerTag, RegExp>,
  mesosSession: { receivingHeartbeats: /subscribed(\.hearing)?$/ } satisfies Partial<Record<MesosSessionTag, RegExp>>,
};

export type ReportedChart = keyof typeof formerStates;

/** Adds the tags to a state that a daemon of 0.8.0 or earlier has reported or recorded without them. */
export function withTags<Reported extends { readonly state: string }>(chart: ReportedChart, reported: Reported): Reported {
  if ('tags' in reported) return reported;
  return { ...reported, tags: Object.entries(formerStates[chart]).flatMap(([tag, states]) => (states.test(reported.state) ? tag : [])) };
}
