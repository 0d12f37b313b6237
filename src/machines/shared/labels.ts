import type { StateWords } from '#inspector/state-words.ts';

/**
 * The labels of a state. Every state in which a statechart can rest must have them as its `meta`, which a test checks. The inspector,
 * `regent status` and the statechart index display them.
 */
export type StateMeta = StateWords;

type LabelsByState = Readonly<Record<string, StateMeta>>;

const waiting = (name: string, waitsFor: string, operator: string, tone: StateMeta['tone'] = 'busy'): StateMeta => ({
  name,
  tone,
  waitsFor,
  operator,
});
/** The labels of a state that waits for nothing and needs no operator. */
const stable = (name: string, tone: StateMeta['tone'] = 'good'): StateMeta => ({ name, tone });

const noAction = 'Regent retries automatically.';
const seeInfraEtcd = 'Check `./regent logs infra-etcd` for an outage, a full disk or denied writes.';
const seeMaster = 'Check that a Mesos master leads: `./regent logs mesos-master`.';
const seeAgent = 'Check the task in Mesos, and its agent with `./regent logs`.';
const seeContainer = 'Check the container with `./regent ssh NAME-0` or its own hostname, and the free CPU and memory of its agent.';
const seeEtcd = "Check etcd's log and `./regent ssh --root NAME-0 etcdctl member list`.";
const shortenWait = 'To interrupt them sooner, repeat the command with a shorter `--timeout`.';
const seeStorage = 'Check `./regent logs share`, and that the user regent can write to /shared/notebooks.';

export const clusterLabels = {
  takingCharge: waiting('acquiring the lease', 'the lease, which a previous daemon may still hold', seeInfraEtcd),
  loading: waiting('loading', 'the infra etcd to return the cluster state', seeInfraEtcd),
  pausing: waiting('pausing', 'the infra etcd to store the pause', seeInfraEtcd),
  paused: waiting(
    'paused',
    'an operator to run `./regent resume`, because changes and repairs are paused',
    'Run `./regent resume` when your work is done.',
  ),
  resuming: waiting('resuming', 'the infra etcd to clear the pause', seeInfraEtcd),
  recordingOrders: waiting('storing a command', 'the infra etcd to store the command', seeInfraEtcd),
  handingOver: waiting('transferring leadership', 'the leadership to move off a container that is being removed', seeEtcd),
  switchingOver: waiting('switching over', 'the leadership to move to the chosen follower', seeEtcd),
  tearingDown: waiting('tearing down', 'Mesos to remove the framework and its tasks', seeMaster),
  subscribing: waiting('subscribing', 'a Mesos master to accept the subscription', seeMaster),
  recording: waiting('recording the framework id', 'the infra etcd to store the framework id', seeInfraEtcd),
  tooFewResources: waiting(
    'insufficient resources',
    'a Mesos offer with enough resources',
    'Add agent capacity, or lower `--cpus` and `--mem`.',
  ),
  jupyterFirst: waiting('Jupyter first', 'Jupyter to fail over before a replacement is launched', noAction),
  seekingOffers: waiting('seeking offers', 'an offer from Mesos for the missing container', seeMaster),
  forming: waiting('forming', 'the containers to bootstrap etcd', 'Check the missing container.'),
  repairing: waiting('repairing', "etcd's member list to match the running containers", noAction),
  quorumLost: waiting(
    'quorum lost',
    'a majority of the etcd members to respond',
    'Restore the containers. If they are permanently gone, run `./regent recover`: ' +
      'etcd writes that the surviving members had not received are lost. Files in /shared stay.',
    'bad',
  ),
  rebuilding: waiting('rebuilding', 'a new etcd cluster to be forced from a survivor', seeEtcd),
  removed: waiting('framework removed', 'the tasks of the removed framework to stop', noAction, 'bad'),
  beginningAnew: waiting('recreating etcd', 'the old route and hostnames to be cleared', seeInfraEtcd),
  leaderUnknown: waiting('leader unknown', 'etcd in the containers to elect its first leader', seeEtcd),
  electing: waiting('electing', 'etcd in the containers to elect a leader', seeEtcd),
  publishing: waiting('publishing names', 'the hosts files to be updated', seeContainer),
  silent: waiting('Jupyter unresponsive', 'Jupyter to respond', seeContainer, 'bad'),
  withdrawn: waiting('route closed', 'the route to Jupyter to open', 'Check what the Jupyter route waits for.'),
  storageUnavailable: waiting('storage unavailable', 'the shared storage to become writable', seeStorage, 'bad'),
  running: stable('running'),
  maintained: stable('no container to move'),
  evacuating: waiting('evacuating kernels', 'the kernels of a container to finish their cells and save their variables', shortenWait),
  moving: waiting('moving containers', 'the evicted container to be replaced or removed', noAction),
  crowded: stable('containers share an agent', 'idle'),
  seekingRoom: waiting('rebalancing', 'an offer from a Mesos agent that has fewer containers', noAction),
  subscribed: stable('subscribed to Mesos'),
  enough: stable('enough resources'),
  trusted: stable('all agents usable'),
  distrusted: stable('avoiding some agents', 'busy'),
  whole: stable('membership complete'),
  settled: stable('leader elected'),
  current: stable('names are current'),
  exposed: stable('route open'),
  storageUnknown: stable('storage not checked yet', 'idle'),
  storageAvailable: stable('storage available'),
} as const satisfies LabelsByState;

export const containerLabels = {
  wanted: waiting(
    'wanted',
    'a Mesos offer with enough resources',
    'Check on the Mesos master that agents are registered and have capacity.',
    'idle',
  ),
  offered: waiting('offered', 'the infra etcd to store the launch', seeInfraEtcd),
  launching: waiting('launching', 'Mesos to start the task', seeAgent),
  doubtful: waiting('launch unconfirmed', 'Mesos to confirm the launch', seeMaster),
  adopting: waiting('adopting', "Mesos to report the task's state", seeMaster),
  provisioning: waiting('provisioning', 'an SSH connection', seeContainer),
  pinned: waiting('recording its key', 'the infra etcd to store the host key', seeInfraEtcd),
  waitingForTurn: waiting(
    'joining etcd',
    'its turn to join etcd: one member is added at a time',
    'Check what the etcd membership waits for.',
  ),
  recordingStart: waiting('recording the start', 'the infra etcd to store the start of its member', seeInfraEtcd),
  startingEtcd: waiting('starting etcd', 'the supervisor in the container to start etcd', seeContainer),
  catchingUp: waiting('catching up', 'its etcd member to join the cluster as a voter', seeEtcd),
  promoting: waiting('leading', 'the route to its Jupyter to open', 'Check what the Jupyter route waits for.'),
  demoting: waiting('demoting', 'the gateways to close their connections to its Jupyter', 'Check what the Jupyter route waits for.'),
  condemned: waiting('eviction pending', 'etcd to have a quorum without it before it is killed', seeEtcd, 'bad'),
  killing: waiting('terminating', 'Mesos to confirm the kill', seeAgent, 'bad'),
  outOfReach: waiting(
    'unreachable',
    'Mesos to reach its agent again, or etcd to remove its member',
    'Restore the agent. If it is permanently gone, Regent replaces the container.',
    'bad',
  ),
  abandoned: waiting(
    'evicted, unreachable',
    'etcd to remove its member, or Mesos to confirm the kill',
    'Restore the agent. If it is permanently gone, Regent replaces the container.',
    'bad',
  ),
  fencing: waiting('unreachable, removed from etcd', 'any serving lease that it holds to expire', noAction, 'bad'),
  ending: waiting('terminating with its framework', 'its executor to stop the task', noAction, 'bad'),
  replacing: waiting('lost, being replaced', 'the infra etcd to delete its record', seeInfraEtcd, 'bad'),
  holdingBack: waiting('backing off', 'the backoff after repeated launch failures', 'Check its agent with `./regent logs`.', 'bad'),
  follower: stable('follower'),
  hostingJupyter: stable('leader, hosting Jupyter'),
} as const satisfies LabelsByState;

export const failoverLabels = {
  silent: waiting('unresponsive', 'Jupyter to respond', seeContainer, 'bad'),
  closing: waiting('closing', 'the infra etcd to store the closed route', seeInfraEtcd),
  lettingGo: waiting(
    'closing connections',
    'every gateway to disconnect from the old container, or its lease to expire',
    'Check `./regent logs gateway`.',
  ),
  ending: waiting('stopping', 'the old Jupyter to stop', seeContainer),
  followed: stable('gateways disconnected'),
  ended: stable('Jupyter stopped'),
  given: stable('serving lease granted'),
  standing: stable('old lease valid'),
  running: waiting('old lease expiring', 'the old serving lease to expire, or its Jupyter to stop', noAction),
  over: stable('old lease expired'),
  giving: waiting('granting the serving lease', 'etcd to store the serving lease', seeEtcd),
  fencing: waiting('fencing', 'Mesos to kill the old container, whose Jupyter could not be stopped', seeAgent, 'bad'),
  closed: waiting('closed', 'etcd in the containers to have a leader', seeEtcd),
  starting: waiting('starting', 'Jupyter to start on the leader', seeContainer),
  handingOver: waiting('transferring leadership', 'a leadership transfer, because Jupyter does not start on the leader', seeEtcd),
  failingHere: waiting('failing in one container', 'a new leader or the next retry', seeContainer, 'bad'),
  failingEverywhere: waiting(
    'failing in several containers',
    'the next retry, because Jupyter failed to start in several containers',
    "Check Jupyter's error and settings, the image and the containers' memory.",
    'bad',
  ),
  failingForStorage: waiting('storage unusable', 'the shared storage to be usable by the user regent', seeStorage, 'bad'),
  opening: waiting('opening', 'the infra etcd to store the new route', seeInfraEtcd),
  open: stable('open'),
} as const satisfies LabelsByState;

export const membershipLabels = {
  waitingForAll: waiting('waiting for all', 'all initial members to be provisioned', 'Check the missing container.'),
  bootstrapping: waiting('bootstrapping', 'the initial members to elect a leader', seeEtcd),
  listing: waiting('listing', "etcd's member list", seeEtcd),
  removing: waiting('removing', 'etcd to remove a member', seeEtcd),
  adding: waiting('adding', 'etcd to add a member', seeEtcd),
  starting: waiting('starting', 'etcd to be started in the container that was added', seeContainer),
  replacing: waiting('replacing', 'Mesos to kill the container whose member was removed', noAction),
  promoting: waiting('promoting', 'etcd to promote a learner', seeEtcd),
  waiting: waiting('waiting', 'etcd to be ready for the next membership change', seeEtcd),
  incomplete: waiting('incomplete', 'another container to be provisioned', 'Check the missing container.'),
  whole: stable('complete'),
} as const satisfies LabelsByState;

export const sessionLabels = {
  findingMaster: waiting('finding a master', 'the address of the leading Mesos master', seeMaster),
  subscribing: waiting('subscribing', 'the Mesos master to answer', seeMaster),
  heartbeatMissed: waiting('heartbeat missed', 'an overdue heartbeat from the Mesos master', seeMaster, 'bad'),
  backingOff: waiting('backing off', 'the next attempt to reach a Mesos master', seeMaster, 'bad'),
  failedOver: waiting(
    'failed over',
    'nothing: another scheduler subscribed as this framework',
    'Look for a second daemon of this cluster.',
    'bad',
  ),
  tornDown: waiting('torn down', 'a Mesos master to register a new framework', seeMaster, 'bad'),
  hearing: stable('subscribed'),
} as const satisfies LabelsByState;

export const storageLabels = {
  unknown: stable('not checked yet', 'idle'),
  asking: waiting('checking', 'a read and write probe of the shared storage', seeStorage),
  available: stable('available'),
  unseen: waiting('probe failed', 'another container to probe the shared storage', seeContainer),
  unavailable: waiting('unavailable', 'the shared storage to become writable', seeStorage, 'bad'),
} as const satisfies LabelsByState;

export const snapshotsLabels = {
  unknown: stable('no containers yet', 'idle'),
  listing: waiting('listing', 'a container to list the snapshots in the shared storage', seeStorage),
  resting: stable('up to date'),
  taking: waiting('being taken', 'etcd to write a snapshot into the shared storage', seeStorage),
  failed: waiting('failed', 'the next snapshot attempt', seeStorage, 'bad'),
  restoring: waiting('being restored', 'the snapshot to be restored', seeEtcd),
} as const satisfies LabelsByState;

export const certificatesLabels = {
  renewing: waiting('renewing', 'the containers to install the certificates that are due', seeContainer),
  waiting: stable('waiting for the next check', 'idle'),
} as const satisfies LabelsByState;

export const rosterLabels = {
  idle: stable('no Jupyter', 'idle'),
  sending: waiting('sending', 'Jupyter to accept the list of containers', seeContainer),
  current: stable('current'),
} as const satisfies LabelsByState;

export const jobsLabels = {
  noContainer: stable('no container yet', 'idle'),
  loading: waiting('loading', "a container to read the jobs' ledger", seeStorage),
  observing: waiting('observing', 'the containers to report their runs and free memory', seeContainer),
  recording: waiting('recording', "the share to store a change to the jobs' ledger", seeStorage),
  starting: waiting('starting runs', 'the containers to accept their runs', seeContainer),
  waiting: stable('waiting for a due time'),
  failed: waiting('failed', "the next attempt to read the jobs' ledger", seeStorage, 'bad'),
} as const satisfies LabelsByState;

export const evacuationLabels = {
  waiting: waiting('waiting for kernels', 'the running cells to finish', shortenWait),
  saving: waiting('saving variables', 'the kernels to save their variables', seeStorage),
} as const satisfies LabelsByState;

export const leaderWatchLabels = {
  unknown: stable('no members yet', 'idle'),
  electing: waiting('looking for a leader', 'a majority of the etcd members to agree on a leader', seeEtcd),
  settled: stable('a leader is known'),
  callingElection: waiting('calling an election', 'another member of etcd to call an election', seeEtcd),
} as const satisfies LabelsByState;

export const nodeWatchLabels = {
  following: stable('following reports'),
  followingAgain: waiting('reconnecting', 'a connection to the supervisor in the container', seeContainer),
  caring: stable('checking health'),
  enough: stable('enough CPU'),
  short: waiting('CPU-starved', 'the agent to give the container more CPU', "Reduce the agent's load, or raise `--cpus`."),
} as const satisfies LabelsByState;

const abortRollout = 'To roll back, run `./regent apply --abort`.';

export const rolloutLabels = {
  idle: stable('no rollout'),
  saving: waiting('saving', 'the infra etcd to store the rollout', seeInfraEtcd),
  waiting: waiting('waiting for members', 'every container to be an etcd voter before the rollout continues', abortRollout),
  awaitingKernels: waiting('waiting for kernels', 'the running cells in a container to finish', shortenWait),
  blocked: waiting('blocked', 'a new container to be placed or to serve Jupyter', 'If this lasts, the rollout is rolled back.'),
  checking: waiting('checking', 'a new container to pass its health check', abortRollout),
  replacingFollower: waiting('replacing a follower', 'the rollout to stop a follower', abortRollout),
  replacingLeader: waiting('replacing the leader', 'an updated container to take over as leader', abortRollout),
} satisfies LabelsByState;

export const incidentsLabels = {
  standby: stable('standby', 'idle'),
  starting: stable('first start', 'idle'),
  healthy: stable('no incident'),
  suspended: stable('suspended', 'idle'),
  recording: waiting('recording', 'the cluster to become healthy', 'Check `./regent status`.'),
  settling: waiting('recovered', 'the cluster to stay healthy', 'No action is needed.'),
  stopped: stable('stopped', 'idle'),
  readOnly: stable('read-only', 'idle'),
  writable: stable('writable'),
  failing: waiting('cannot save', 'the infra etcd to store the incidents', seeInfraEtcd),
} as const satisfies LabelsByState;

const seeNotifyErrors = 'Check the warnings of `./regent status`.';

export const notificationsLabels = {
  loading: waiting('loading', 'the infra etcd to return the outbox', seeInfraEtcd),
  observing: stable('checking'),
  saving: waiting('saving', 'the infra etcd to store the outbox', seeInfraEtcd),
  sending: waiting('sending', 'the destinations to accept a message', seeNotifyErrors),
  idle: stable('nothing due', 'idle'),
  failed: waiting('cannot notify', 'the outbox and the list of destinations to be usable', seeNotifyErrors),
} as const satisfies LabelsByState;

export const loadLabels = {
  normal: stable('load is normal'),
  overloaded: waiting('host overloaded', "the load on the daemon's host to fall", "Reduce the host's CPU or disk load."),
} satisfies LabelsByState;
