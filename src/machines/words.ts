import type { StateWords } from '#inspector/state-words.ts';

/**
 * What states tell people. Each state in which a statechart can rest has such words as its `meta`: the inspector's page,
 * `regent status` and the index of the statecharts read them there, and a state without them fails a test.
 */
export type StateMeta = StateWords;

type Words = Readonly<Record<string, StateMeta>>;

const say = (name: string, waitsFor: string, operator: string, tone: StateMeta['tone'] = 'busy'): StateMeta => ({
  name,
  tone,
  waitsFor,
  operator,
});
/** Of a state in which nothing is amiss. */
const rest = (name: string, tone: StateMeta['tone'] = 'good'): StateMeta => ({ name, tone });

const nothing = 'Nothing needs to be done: it is tried again by itself.';
const seeInfraEtcd = 'Look at `./regent logs infra-etcd`: whether it runs, has room, and lets this daemon write.';
const seeMaster = 'Look at `./regent logs mesos-master`, and whether a Mesos master leads.';
const seeAgent = "Look at `./regent logs` of the container's agent, and at the task in Mesos.";
const seeContainer = 'Look into the container with `./regent ssh`, and at what its agent has left of CPU and memory.';
const seeEtcd = 'Look at etcd in the containers: `./regent ssh --root NAME-0 etcdctl member list`, and its log.';
const seeStorage = 'Look at `./regent logs share-agent1` and whether the user regent can write in /shared/notebooks.';

export const clusterWords = {
  takingCharge: say('taking charge', 'the lease of the daemon before this one, which is in the infra etcd, to end', seeInfraEtcd),
  loading: say('loading', 'the infra etcd to return what it knows of the cluster', seeInfraEtcd),
  pausing: say('pausing', 'the infra etcd to take note that Regent is paused; nothing is changed any more', seeInfraEtcd),
  paused: say(
    'paused',
    'an operator to run `./regent resume`; until then nothing is changed or repaired, and what runs goes on',
    'Run `./regent resume` when your work is done.',
  ),
  resuming: say('resuming', 'the infra etcd to take note that Regent goes on', seeInfraEtcd),
  recordingOrders: say('recording an order', 'the infra etcd to take note of it', seeInfraEtcd),
  handingOver: say('handing over', 'a container that stays to lead etcd, because the one that leads is to go', seeEtcd),
  tearingDown: say('tearing down', 'Mesos to end the framework with its tasks', seeMaster),
  subscribing: say('subscribing', 'a Mesos master to take the subscription', seeMaster),
  recording: say('recording the framework id', 'the infra etcd to take the id of the framework; nothing is launched before', seeInfraEtcd),
  tooFewResources: say(
    'too few resources',
    'an offer from Mesos that is big enough',
    'Give the agents more room, or ask for less with `--cpus` and `--mem`.',
  ),
  jupyterFirst: say(
    'Jupyter first',
    'a second to pass in which users get Jupyter back; the missing container is launched after it',
    nothing,
  ),
  seekingOffers: say('seeking offers', 'an offer from Mesos for the missing container', seeMaster),
  forming: say('forming', 'all containers to found one etcd cluster', 'Look at the container that is not there yet, below.'),
  repairing: say('repairing', "etcd's member list to match the running containers", nothing),
  quorumLost: say(
    'quorum lost',
    'a majority of the members of etcd to answer; until then none is added or removed',
    'Bring the containers back. If they are gone for good, run `./regent recover`: ' +
      'etcd writes that the surviving members had not received are lost. Files in /shared stay.',
    'bad',
  ),
  rebuilding: say('rebuilding', 'the member of etcd that is left to go on alone, because the majority has ended', seeEtcd),
  removed: say('framework removed', 'the executors to end the tasks of the framework that Mesos has removed', nothing, 'bad'),
  beginningAnew: say('beginning anew', 'the gateways to close the old address, and the infra etcd to delete the old names', seeInfraEtcd),
  leaderUnknown: say('leader unknown', 'etcd in the containers to elect its first leader', seeEtcd),
  electing: say('electing', 'etcd in the containers to elect a leader', seeEtcd),
  publishing: say('publishing names', 'the containers to take the new hosts table', seeContainer),
  silent: say('Jupyter silent', 'Jupyter to answer at the outside address', seeContainer, 'bad'),
  withdrawn: say('withdrawn', 'Jupyter to be exposed', 'Look at what Jupyter waits for, below.'),
  storageUnavailable: say('storage unavailable', 'the shared storage to be written and read by the user regent', seeStorage, 'bad'),
  running: rest('running'),
  maintained: rest('no container to move'),
  moving: say('moving containers', 'the container that had to go to be replaced, or to be missed no more', nothing),
  crowded: rest('containers share an agent', 'idle'),
  seekingRoom: say('seeking room', 'an offer from a Mesos agent that has fewer containers', nothing),
  subscribed: rest('subscribed to Mesos'),
  enough: rest('enough resources'),
  trusted: rest('agents trusted'),
  distrusted: rest('some agents are passed over', 'busy'),
  whole: rest('etcd has its members'),
  settled: rest('led'),
  current: rest('names are current'),
  exposed: rest('Jupyter exposed'),
  storageUnknown: rest('storage not asked yet', 'idle'),
  storageAvailable: rest('storage available'),
} as const satisfies Words;

export const containerWords = {
  wanted: say(
    'wanted',
    'an offer from Mesos that is big enough',
    'Look whether agents are registered and have room: `./regent status`, and the page of the Mesos master.',
    'idle',
  ),
  offered: say('offered', 'the infra etcd to take the record of the launch; Mesos hears of it after that', seeInfraEtcd),
  launching: say('launching', 'Mesos to start the task', seeAgent),
  doubtful: say('launch in doubt', 'Mesos to say whether the task was launched', seeMaster),
  adopting: say('adopting', 'Mesos to say what became of the task', seeMaster),
  provisioning: say('provisioning', 'sshd in the container to let the daemon in', seeContainer),
  pinned: say('recording its key', 'the infra etcd to take the record of the host key; etcd is started after that', seeInfraEtcd),
  waitingForTurn: say(
    'joining etcd',
    'its turn to join etcd: one member is added at a time',
    'Look at what the members of etcd wait for, below.',
  ),
  recordingStart: say('recording the start', 'the infra etcd to take the record that etcd starts in it', seeInfraEtcd),
  startingEtcd: say('starting etcd', 'the supervisor in the container to start etcd', seeContainer),
  catchingUp: say('catching up', 'etcd to promote its member from learner to voter', seeEtcd),
  promoting: say('leading', 'Jupyter to be exposed from it', 'Look at what Jupyter waits for, below.'),
  demoting: say('demoting', 'the gateways to close their connections to its Jupyter', 'Look at what Jupyter waits for, below.'),
  condemned: say('condemned', 'etcd to have a quorum without it; then its task is ended', seeEtcd, 'bad'),
  killing: say('being ended', 'Mesos to say that its task has ended', seeAgent, 'bad'),
  outOfReach: say(
    "out of Mesos' reach",
    'Mesos to reach its agent again, or etcd to remove its member',
    'Bring the agent back. If it is gone for good, nothing needs to be done: etcd removes the member, and another container is launched.',
    'bad',
  ),
  abandoned: say(
    "to be ended, out of Mesos' reach",
    'etcd to remove its member, or Mesos to say that its task has ended',
    'Bring the agent back. If it is gone for good, nothing needs to be done: etcd removes the member, and another container is launched.',
    'bad',
  ),
  ending: say('ending with its framework', 'its executor to end the task, because Mesos has removed the framework', nothing, 'bad'),
  replacing: say('lost, being replaced', 'the infra etcd to delete the record of the container that ended', seeInfraEtcd, 'bad'),
  holdingBack: say(
    'holding back',
    'a pause to end, because launches in a row failed',
    'Look at why the last one failed; with `./regent logs` of its agent.',
    'bad',
  ),
  follower: rest('follower'),
  hostingJupyter: rest('leader, hosting Jupyter'),
} as const satisfies Words;

export const gatewayWords = {
  silent: say('silent', 'Jupyter to answer at the outside address', seeContainer, 'bad'),
  closing: say('closing', 'the infra etcd to take the closing of the exposure', seeInfraEtcd),
  lettingGo: say(
    'letting go',
    'every gateway to close its connections to the old container, or its lease to end',
    'Look at `./regent logs gateway`.',
  ),
  ending: say('ending', 'the Jupyter in the old container to end', seeContainer),
  followed: rest('gateways have let go'),
  ended: rest('no Jupyter runs'),
  given: rest('right to serve written down'),
  standing: rest('former right stands'),
  running: say('running out', 'the former right to serve to run out, unless its Jupyter ends before', nothing),
  over: rest('former right has run out'),
  giving: say('giving the right to serve', 'etcd in the containers to write down which Jupyter may serve', seeEtcd),
  fencing: say('fencing', 'Mesos to end the old container, whose Jupyter could not be ended', seeAgent, 'bad'),
  closed: say('closed', 'etcd in the containers to have a leader', seeEtcd),
  starting: say('starting', 'the Jupyter in the leading container to answer', seeContainer),
  handingOver: say('handing over', 'etcd to be led by another container, because Jupyter does not start in the one that leads', seeEtcd),
  failingHere: say(
    'failing in one container',
    'another container to lead etcd, or the pause before the next try in this one to end',
    seeContainer,
    'bad',
  ),
  failingEverywhere: say(
    'starting nowhere',
    'the pause before the next try to end: Jupyter failed in more than one container, so none of them is to blame',
    "Read Jupyter's last words; look at the image, the memory of the containers and the settings of Jupyter.",
    'bad',
  ),
  failingForStorage: say('without its storage', 'the shared storage to be usable by the user regent', seeStorage, 'bad'),
  opening: say('opening', 'the infra etcd to take the new exposure', seeInfraEtcd),
  open: rest('open'),
} as const satisfies Words;

export const membershipWords = {
  waitingForAll: say(
    'waiting for all',
    'all containers to be provisioned; they found etcd together',
    'Look at the container that is not there yet.',
  ),
  bootstrapping: say('founding', 'the founders to elect a leader', seeEtcd),
  listing: say('listing', 'a member of etcd to list the members', seeEtcd),
  removing: say('removing', 'etcd to remove a member', seeEtcd),
  adding: say('adding', 'etcd to add a member', seeEtcd),
  starting: say('starting', 'etcd to be started in the container that was added', seeContainer),
  replacing: say('replacing', 'Mesos to end the container whose member was removed from etcd', nothing),
  promoting: say('promoting', 'etcd to let a learner vote', seeEtcd),
  waiting: say('waiting', 'etcd to be ready for the next change of its members', seeEtcd),
  incomplete: say('incomplete', 'another container to be provisioned', 'Look at the container that is not there yet.'),
  whole: rest('complete'),
} as const satisfies Words;

export const sessionWords = {
  findingMaster: say('finding a master', 'ZooKeeper, or one of the given addresses, to name the Mesos master that leads', seeMaster),
  subscribing: say('subscribing', 'the Mesos master to answer', seeMaster),
  heartbeatMissed: say(
    'heartbeat missed',
    'a word from the Mesos master, which has been silent for longer than its heartbeat takes',
    seeMaster,
    'bad',
  ),
  backingOff: say('backing off', 'a pause to end before a Mesos master is asked again', seeMaster, 'bad'),
  failedOver: say(
    'failed over',
    'nothing: another scheduler subscribed as this framework',
    'Look for a second daemon of this cluster.',
    'bad',
  ),
  tornDown: say('torn down', 'a Mesos master to take a new framework, because it has removed this one', seeMaster, 'bad'),
  hearing: rest('subscribed'),
} as const satisfies Words;

export const storageWords = {
  unknown: rest('not asked yet', 'idle'),
  asking: say('being asked', 'a container to write and read in the shared storage', seeStorage),
  available: rest('available'),
  unseen: say('not seen', 'another container to say whether the shared storage can be used', seeContainer),
  unavailable: say('unavailable', 'the shared storage to be written and read by the user regent', seeStorage, 'bad'),
} as const satisfies Words;

export const snapshotsWords = {
  unknown: rest('no container to ask yet', 'idle'),
  listing: say('being looked for', 'a container to list the snapshots in the shared storage', seeStorage),
  resting: rest('up to date'),
  taking: say('being taken', 'etcd to write a snapshot into the shared storage', seeStorage),
  failed: say('failed', 'another try to take a snapshot of etcd', seeStorage, 'bad'),
  restoring: say('being restored', 'etcd to take the keys of a snapshot', seeEtcd),
} as const satisfies Words;

export const certificatesWords = {
  renewing: say('renewing', 'the containers to install the certificates that are due', seeContainer),
  waiting: rest('waiting for the next check', 'idle'),
} as const satisfies Words;

export const leaderWatchWords = {
  unknown: rest('no member to ask yet', 'idle'),
  electing: say('looking for a leader', 'a majority of the members of etcd to name one leader', seeEtcd),
  settled: rest('a leader is known'),
  callingElection: say('calling an election', 'another member of etcd to call an election', seeEtcd),
} as const satisfies Words;

export const nodeWatchWords = {
  following: rest('following reports'),
  followingAgain: say('connecting again', 'a connection to the supervisor in the container', seeContainer),
  caring: rest('looking after it'),
  enough: rest('enough CPU'),
  short: say(
    'short of CPU',
    'the agent to give the container more CPU',
    'Look at what else runs on its agent, or give containers more with `--cpus`.',
  ),
} as const satisfies Words;
