import { fencingDelayMs } from '../../domain/jupyter/serving-lease.ts';
import { incidentLimits } from '../../domain/monitoring/incidents.ts';

/** The timeouts, intervals and retry counts of all statecharts. The unit is in the name; a name without one is a count. */
export const limits = {
  /** Deadline of a deployment step. Its commands and waits have shorter deadlines, whose errors name the host. */
  deployStepMs: 3_600_000,
  /** Deadline of a deployment step that may copy all data, such as the filling of a new replica. */
  deployTransferMs: 7 * 86_400_000,
  /** How often a storage keeper asks the other hosts for their reports. */
  storageRoundMs: 500,
  /** How long a keeper looks for Jupyter's host before it ends a partial partition without knowing it. */
  storageServingMs: 1_000,
  /** Deadline of a fence, which waits for an election of Ceph's monitors. */
  storageFenceMs: 20_000,
  storageRetryMs: 500,
  /** Last resort for a step of an `upgrade` or `apply`, which has shorter deadlines of its own. A wait for users' work has none. */
  localChangeMs: 7 * 86_400_000,
  /** Deadline from ACCEPT to TASK_RUNNING. The image is already on the agent, so this covers only Docker's start and Calico's setup. */
  launchMs: 60_000,
  /** How long to wait for a terminal status before a kill is requested again. */
  killMs: 5_000,
  /** Kills without a terminal status after which a container is abandoned, even if its etcd still responds. */
  killAttempts: 3,
  /** A member that is unresponsive for this long, while the others form a quorum, is evicted. */
  unresponsiveMs: 8_000,
  /** An unresponsive container is abandoned if Mesos does not confirm its kill within this time. */
  killConfirmMs: 2_000,
  reconcileEveryMs: 60_000,
  /** Interval between reconciliations of a task that is being adopted, or whose launch is unconfirmed. */
  adoptMs: 5_000,
  /** How long an executor may take to stop its task once the framework is removed (Mesos: `executor_shutdown_grace_period`, 5 s). */
  executorShutdownMs: 6_000,
  /** Interval between reconciliations of an unreachable or evicted task. */
  reconcileTaskMs: 10_000,
  /** Initial and maximum backoff before a relaunch. It doubles with each consecutive container that fails to become a member. */
  relaunchMs: 500,
  relaunchMaxMs: 30_000,
  /** How long an agent is avoided after launches have failed on it. */
  avoidAgentMs: 300_000,
  provisionMs: 30_000,
  startEtcdMs: 15_000,
  /** Deadline for a learner to catch up, or for a new cluster to elect its first leader. */
  joinMs: 60_000,
  storeMs: 10_000,
  cleanUpMs: 20_000,
  /** The default delay before a failed operation is retried. */
  retryMs: 500,
  /** Attempts to provision a container, or to start its etcd, before it is evicted. */
  provisionAttempts: 4,

  /**
   * Intervals between leader polls: while there is no leader, and while there is one. SSH or Mesos reports a dead container sooner than a
   * poll. Polling detects the rest: a frozen or partitioned leader, and a spurious election.
   */
  electingPollMs: 20,
  settledPollMs: 500,
  /** Replaces `settledPollMs` until a new member is healthy, because its promotion waits for that. */
  joiningPollMs: 50,
  /** The number of unchanged polls that are batched into one statechart event. */
  unchangedPolls: 4,
  /** Timeout of one status poll of the members. */
  statusTimeoutMs: 400,
  /** The quorum counts as lost after this long without a leader, if fewer than a majority of the members are healthy. */
  quorumLossMs: 10_000,
  /** A leader that the other members follow is evicted if it does not respond to the daemon for this long. */
  unresponsiveLeaderMs: 8_000,

  bootstrapRetryMs: 2_000,
  /** Deadline for polling the members after a quorum loss. */
  surveyMs: 20_000,
  /** Deadline for reading the dead members' logs, and for saving one as a snapshot. */
  saveLogMs: 120_000,
  /** How long a bootstrap that may lose writes waits for an operator, before it tries the dead members' logs again. */
  retryLogsMs: 30_000,
  /** Deadline for forcing a new cluster from one member. */
  rebuildMs: 20_000,
  /** Interval between checks of whether a lost quorum is permanent. */
  probeSurvivorsEveryMs: 3_000,
  membershipCallMs: 8_000,
  /** Interval between member listings in a healthy cluster, which detect external changes. */
  membersAuditMs: 10_000,
  /** Delay before a deferred membership change is retried. etcd rejects changes until all members have been connected for 5 s. */
  membershipWaitMs: 100,

  /** How long to wait for the gateways to confirm a closed route. Their leases are shorter than this. */
  awaitGatewaysMs: 8_000,
  /** How long a drain runs before the old leader is probed, and the timeout of that probe. */
  drainProbeAfterMs: 50,
  drainProbeMs: 1_000,
  /** Timeout of one attempt to stop Jupyter. */
  stopJupyterMs: 3_000,
  /** Delay before the next attempt to stop a Jupyter that is still running. */
  stopRetryMs: 200,
  /** Retries of the stop in a responsive container before it is evicted. */
  stopAttempts: 12,
  /** Consecutive failed probes after a stop before the container is evicted. */
  stopProbeFailures: 2,
  /** Delay before the stop is retried in an unresponsive container. Mesos reports a container's exit up to a second late. */
  awaitMesosMs: 1_000,
  /** If the leader is unchanged, how long its Jupyter may take to stop on request before its serving lease is revoked. */
  gracefulStopMs: 250,
  /** Timeout of a write of the serving lease. */
  grantLeaseMs: 2_000,
  /** How long after losing its serving lease a Jupyter is guaranteed to have stopped. */
  leaseExpiryMs: fencingDelayMs,
  startJupyterMs: 30_000,
  /** Attempts to start Jupyter in one container before the leadership is transferred. */
  jupyterAttempts: 3,
  /** Failed rounds of start attempts after which the containers in which Jupyter failed earlier are tried again. */
  jupyterRounds: 5,
  /** Timeout for reading why Jupyter failed to start. */
  diagnoseJupyterMs: 8_000,
  transferLeadershipMs: 5_000,
  /** Delay after each planned removal or leadership transfer, before the next step is chosen. */
  awaitReportsMs: 1_000,
  /** How long a rebalancing move that restores fault tolerance waits for work. No other planned removal has a default limit. */
  rebalanceKernelWaitMs: 86_400_000,
  /** The interval and the timeout of kernel polls. */
  kernelPollEveryMs: 500,
  kernelPollMs: 10_000,
  /** The interval while work is running, which may take days. */
  kernelBusyPollEveryMs: 2_000,
  /** Consecutive polls without a busy kernel that end the wait. */
  kernelQuietPolls: 3,
  /** The same after a save that failed or lacked space. Only another save can tell whether the cause is gone. */
  kernelSpacePolls: 12,
  maxKernelSpacePolls: 48,
  /** Consecutive failed polls that end the wait, unless work was last seen. In that case, they end it after `kernelSilenceMs`. */
  kernelPollFailures: 10,
  kernelSilenceMs: 600_000,
  /** Deadline for saving the variables of all kernels in a container. A save that makes progress also gets the wait's timeout. */
  kernelSaveMs: 130_000,
  /** What such a save gets instead if the wait has no timeout. It is then repeated, unless the container no longer answers. */
  kernelSaveExtraMs: 3_600_000,
  /** A save that takes longer suspends the deadlines of commands and rollouts, as a busy kernel does. */
  kernelSaveNoticeMs: 1_000,
  /** Timeout for sending the roster to Jupyter. */
  rosterMs: 10_000,
  /** Interval between rebalancing attempts while containers share an agent. Mesos does not notify a framework when an agent returns. */
  rebalanceEveryMs: 60_000,
  /** How long a rebalancing attempt waits for a suitable offer. */
  offersMs: 5_000,
  /** Initial and maximum backoff between rounds of attempts to start Jupyter. */
  jupyterBackoffMs: 2_000,
  jupyterBackoffMaxMs: 60_000,
  /** The interval and the timeout of probes of the routed Jupyter. */
  jupyterProbeEveryMs: 2_000,
  jupyterProbeMs: 4_000,
  /** Consecutive missed probes before `status` shows Jupyter as unresponsive. */
  jupyterMissesToReport: 2,
  /** Consecutive missed probes before Jupyter is restarted. It is high because Jupyter may only be busy. */
  jupyterMissesToRestart: 12,

  /** Interval between health checks of a container's services. */
  healthCheckEveryMs: 15_000,
  /** Delay before the next health check after a failed one, or after the container becomes a follower. */
  healthCheckRetryMs: 2_000,
  /** Timeout of one health check. */
  healthCheckTimeoutMs: 8_000,
  /** Consecutive failed health checks before the container counts as unresponsive. */
  healthCheckFailures: 3,
  /** Consecutive failed health checks after which neither an overload nor a starved etcd excuses a container. */
  slowHealthCheckFailures: 60,
  /**
   * The milliseconds per second that all threads of a container's etcd may wait for a CPU in total. Above this the container counts as
   * starved, until the wait falls below half of it. A starved member sends heartbeats late, which causes spurious elections.
   */
  starvedMsPerS: 200,
  /** If a container's etcd last waited this much for a CPU, it may be unresponsive for `starvedGraceMs` before it is evicted. */
  severelyStarvedMsPerS: 1_000,
  starvedGraceMs: 60_000,

  /** A standby's delay before it competes for the daemon lease again. A failed watch returns at once, so this avoids a busy loop. */
  standbyRetryMs: 50,
  /** A longer daemon lease is exchanged for a normal one after this many punctual renewals in a row. */
  punctualRenewals: 10,
  /** A daemon that cannot regain its lease for this long is probably cut off, and must stop reporting its stale view. */
  regainLeaseMs: 60_000,

  /** Interval between measurements of the load on the daemon's host. */
  loadSampleMs: 2_000,
  /** An overload ends after this long without pressure. */
  overloadHoldMs: 15_000,
  /** An overload is reported only if the previous one ended at least this long ago. */
  overloadWarnAgainMs: 600_000,
  /** The factor by which an overload stretches timeouts and poll intervals. */
  overloadStretch: 10,
  /** During an overload, how long a container may fail continuously before it is evicted, or etcd before its quorum counts as lost. */
  overloadGraceMs: 900_000,

  publishNamesMs: 10_000,
  /** During a failover, the longest delay of new hosts tables, and the delay of the replacement launch. Both leave the CPU to Jupyter. */
  namesWaitMs: 250,
  launchWaitMs: 1_500,
  /** Interval between audits of every container's hosts table. */
  namesAuditMs: 15_000,

  /** Timeout for reading or committing the jobs' ledger, and for polling or starting runs. */
  jobStepMs: 15_000,
  /** After this many consecutive failures, the failure is reported, and retried only at this interval. */
  jobQuickRetries: 5,
  jobRetryMs: 5_000,

  /** The interval between etcd snapshots, and the delay after a failed one. */
  snapshotEveryMs: 600_000,
  snapshotRetryMs: 30_000,
  /** Timeout for taking or listing snapshots. */
  snapshotMs: 30_000,
  restoreMs: 600_000,

  /** The interval and the timeout of certificate renewals during a pause. Certificates are valid for an hour. */
  renewEveryMs: 60_000,
  renewMs: 20_000,

  /** The timeout and the interval of storage probes. Together they let `status` show an outage within 10 s. */
  storageProbeMs: 6_000,
  storageProbeEveryMs: 4_000,
  /** Delay before the next storage probe after a failed one. */
  storageProbeRetryMs: 2_000,
  /** Interval between checks of the share's marker, while every container sees it and otherwise. */
  markerEveryMs: 10_000,
  markerRetryMs: 2_000,
  /** Deadline for one step of such a check. An exchange of probes has three rounds of calls. */
  markerStepMs: 15_000,

  /** Initial and maximum backoff between attempts to subscribe to a Mesos master. */
  subscribeBackoffMs: 250,
  subscribeBackoffMaxMs: 3_000,
  subscribeMs: 10_000,
  /** How long Mesos withholds the resources of an offer that was declined as too small or unusable. */
  refuseSeconds: 2,
  /** How long Mesos withholds the resources of an offer that no container needs. A REVIVE clears this filter. */
  refuseIdleSeconds: 3_600,
  /** Interval between REVIVE calls while a container lacks an offer. */
  reviveEveryMs: 5_000,
  /** A rollout rolls back if no new container passes its health check for this long. */
  rolloutStepMs: 300_000,
  /** A rollout rolls back if a new container finds no agent, or leads without serving Jupyter, for this long. */
  rolloutBlockedMs: 30_000,
  rolloutCheckMs: 60_000,
  /** Consecutive failed checks that make a new container unhealthy. */
  rolloutChecks: 3,

  /** The interval between readings of the wall clock, and the most by which setting it back delays a backup. */
  backupClockMs: 60_000,
  /** A due backup waits this long for a start or a repair to finish. */
  backupHealthMs: 180_000,
  /** These three exceed the timeouts of restic's calls, which do not end a call that hangs in a dead mount. */
  backupListMs: 90_000,
  backupStallMs: 3_600_000,
  backupExpireMs: 25_200_000,

  /** How long `doctor --trial` waits for offers, and then for its containers, whose image may have to be fetched and unpacked. */
  trialOffersMs: 20_000,
  trialStartMs: 600_000,
  /** Deadline of its other steps. Their own waits are shorter, and name the agent. */
  trialStepMs: 300_000,
  /** Each attempt goes to the next master in the list. */
  trialResubscriptions: 4,

  /** An incident ends once the cluster has been healthy for this long. */
  incidentSettleMs: incidentLimits.settleMs,

  /** Interval between checks for something to notify. */
  notifyEveryMs: 2_000,
  /** Longer than a destination may take to answer. */
  notifyStepMs: 45_000,
} as const;
