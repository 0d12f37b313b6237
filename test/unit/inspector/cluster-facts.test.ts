import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ContainerReport } from '../../../src/domain/containers/container-reports.ts';
import { defaultCommands } from '../../../src/domain/changes/operator-commands.ts';
import { createClusterFacts, type ClusterSnapshot } from '../../../src/inspector/cluster-facts.ts';
import { clusterMachine } from '../../../src/machines/cluster/cluster.machine.ts';
import { mesosSessionMachine } from '../../../src/machines/mesos/mesos-session.machine.ts';
import { manualClock } from './parts.ts';

const report = (slot: number, phase: ContainerReport['phase']): ContainerReport => ({
  slot,
  phase,
  taskId: `c-s${slot}-g1-i1`,
  agentId: `agent-${slot}`,
  hostname: `host-${slot}`,
  address: `10.0.0.${slot + 1}`,
  containerId: 'f00d',
  replaces: null,
  etcdStarted: phase !== 'provisioning',
  why: '',
});
const status = (slot: number, raftIndex: string) => ({
  taskId: `c-s${slot}-g1-i1`,
  memberId: String(slot + 1),
  leaderId: '1',
  raftTerm: '7',
  isLearner: false,
  raftIndex,
});
const child = (sessionId: string, value: unknown, context: object = {}) => ({
  sessionId,
  getSnapshot: () => ({ value, context, getMeta: () => ({}) }),
});
const session = (value, context) => ({ sessionId: 'x:5', getSnapshot: () => mesosSessionMachine.resolveState({ value, context }) });
const managing = {
  containers: 'monitoring',
  session: 'subscribed',
  placement: 'allPlaced',
  membership: 'complete',
  leadership: 'elected',
  hostnames: 'upToDate',
  route: 'open',
  storage: 'available',
};

function snapshotOf(
  change: Partial<ClusterSnapshot['context']> = {},
  children: object = {},
  value: unknown = { managing },
): ClusterSnapshot {
  return {
    ...clusterMachine.resolveState({ value, context: {} }),
    context: {
      name: 'c',
      size: 3,
      frameworkId: 'fw',
      shortage: '',
      launchFailures: {},
      folders: {},
      commands: defaultCommands,
      heldOffers: [],
      healthy: ['c-s0-g1-i1', 'c-s1-g1-i1'],
      names: ['c-s0-g1-i1', 'c-s1-g1-i1', null],
      leader: { taskId: 'c-s0-g1-i1', memberId: '1', raftTerm: '7' },
      listed: [
        { id: '1', name: 'c-s0-g1-i1', peerUrls: [], isLearner: false },
        { id: '9', name: '', peerUrls: ['https://10.0.0.2:2380'], isLearner: true },
      ],
      route: { epoch: 4, container: 'c-s0-g1-i1' },
      reports: { 0: report(0, 'member'), 1: report(1, 'joining'), 2: report(2, 'provisioning') },
      ...change,
    },
    children: {
      'container-0': child('x:1', { alive: { member: { leader: 'hostingJupyter' } } }),
      'container-1': child('x:2', { alive: { joiningEtcd: 'catchingUp' } }, { why: 'etcd was slow' }),
      'container-2': child('x:3', { alive: 'provisioning' }),
      leaderWatch: child('x:4', 'settled', { statuses: [status(0, '100'), status(1, '64')] }),
      mesosSession: session(
        { connected: 'subscribed' },
        { master: 'http://10.0.0.8:5050', masters: ['http://10.0.0.8:5050', 'http://10.0.0.7:5050'] },
      ),
      ...children,
    },
  };
}

const make = (clock = manualClock()) => createClusterFacts({ clock, masters: ['http://10.0.0.9:5050'], daemon: { id: 'd1', pid: 42 } });

test('after a quorum loss, voters are shown as followers, also by a new daemon that has no member list', () => {
  const facts = make();
  const roles = (change: Partial<ClusterSnapshot['context']>): readonly string[] =>
    Object.values(facts(snapshotOf({ leader: null, healthy: [], ...change })).containers).map(({ etcd }) => etcd.role);
  const reports = { 0: report(0, 'joining'), 1: report(1, 'lost'), 2: report(2, 'outOfReach') };
  const listed = [0, 1, 2].map((slot) => ({ id: String(slot + 1), name: `c-s${slot}-g1-i1`, peerUrls: [], isLearner: false }));
  assert.deepEqual(roles({ reports, listed }), ['follower', 'none', 'follower']);
  assert.deepEqual(roles({ reports, listed: [] }), ['follower', 'none', 'follower']);
  assert.deepEqual(roles({ reports, listed: listed.slice(0, 1) }), ['follower', 'none', 'none']);
});

test("the facts list each container's actor, hostname, etcd role, lag and last error", () => {
  const { containers, agents, masters, daemons, storage, names, exposure } = make()(snapshotOf());
  assert.deepEqual(
    Object.values(containers).map(({ sessionId, name, etcd, hostsJupyter }) => ({ sessionId, name, etcd, hostsJupyter })),
    [
      { sessionId: 'x:1', name: 'c-0', hostsJupyter: true, etcd: { role: 'leader', memberId: '1', raftTerm: '7', healthy: true, lag: 0 } },
      {
        sessionId: 'x:2',
        name: 'c-1',
        hostsJupyter: false,
        etcd: { role: 'learner', memberId: '9', raftTerm: '7', healthy: true, lag: 36 },
      },
      {
        sessionId: 'x:3',
        name: null,
        hostsJupyter: false,
        etcd: { role: 'none', memberId: null, raftTerm: null, healthy: false, lag: null },
      },
    ],
  );
  assert.equal(containers['1']?.why, 'etcd was slow');
  assert.equal(containers['1']?.state, 'alive.joiningEtcd.catchingUp');
  assert.deepEqual(agents['agent-2'], { hostname: 'host-2' });
  assert.deepEqual(masters, {
    state: 'connected.subscribed.receivingHeartbeats',
    tags: ['connected', 'receivingHeartbeats', 'subscribed'],
    addresses: ['http://10.0.0.9:5050'],
    leading: 'http://10.0.0.8:5050',
    known: ['http://10.0.0.8:5050', 'http://10.0.0.7:5050'],
  });
  assert.deepEqual(daemons, [{ id: 'd1', pid: 42, leads: true }]);
  assert.deepEqual([storage, names.length, exposure.epoch], ['available', 3, 4]);
});

test('a master is reported as leading only once the subscription is established', () => {
  const leading = (state: unknown): string | null =>
    make()(snapshotOf({}, { mesosSession: session(state, { master: 'http://10.0.0.8:5050' }) })).masters.leading;
  assert.deepEqual(
    [
      leading({ connected: { subscribed: 'receivingHeartbeats' } }),
      leading({ connected: { opening: 'subscribing' } }),
      leading('backingOff'),
    ],
    ['http://10.0.0.8:5050', null, null],
  );
});

test('a cluster is healthy only if its members, leader, hostnames, route, storage and size are all correct', () => {
  const facts = make();
  const reports = { 0: report(0, 'member'), 1: report(1, 'member'), 2: report(2, 'member') };
  const healthy = ['c-s0-g1-i1', 'c-s1-g1-i1', 'c-s2-g1-i1'];
  assert.equal(facts(snapshotOf({ reports, healthy })).whole, true);
  const degraded = facts(snapshotOf({ reports }));
  assert.deepEqual([degraded.whole, degraded.waitingFor], [false, ['etcd in c-s2-g1-i1 is unresponsive or has no leader']]);
  const full = facts(
    snapshotOf(
      { reports, healthy },
      { leaderWatch: child('x:4', 'settled', { statuses: [{ ...status(0, '100'), alarms: ['NOSPACE'] }, status(1, '64')] }) },
    ),
  );
  assert.equal(full.whole, false);
  assert.match(full.waitingFor.join(), /^etcd is over its quota/);
  assert.equal(full.isOnlyEtcdFull, true);
  // The membership actor learns of a loss slightly later than the cluster actor.
  assert.equal(facts(snapshotOf({ healthy, reports: { ...reports, 1: report(1, 'lost') } })).whole, false);
  const isHealthyWith = (region: string, state: string): boolean =>
    facts(snapshotOf({ reports, healthy }, {}, { managing: { ...managing, [region]: state } })).whole;
  assert.deepEqual(
    [
      isHealthyWith('membership', 'repairing'),
      isHealthyWith('leadership', 'electing'),
      isHealthyWith('hostnames', 'publishing'),
      isHealthyWith('route', 'closed'),
      isHealthyWith('route', 'unresponsive'),
      isHealthyWith('storage', 'unavailable'),
    ],
    [false, false, false, false, false, false],
  );
  assert.equal(isHealthyWith('session', 'subscribing'), false, 'no master can be reached');
  assert.equal(isHealthyWith('hostnames', 'republishing'), true, 'an audit of the hostnames is routine');
  assert.equal(facts(snapshotOf({ reports, healthy, route: { epoch: 4, container: 'c-s1-g1-i1' } })).whole, false);
  assert.equal(facts(snapshotOf({ reports, healthy, size: 4 })).whole, false);
  const before = facts(snapshotOf({}, {}, 'acquiringLease'));
  assert.deepEqual([before.whole, before.state, before.storage, before.daemons[0]?.leads], [false, 'acquiringLease', 'unknown', false]);
});

test("a container's sinceMs is reset when its state changes or it is replaced", () => {
  const clock = manualClock(1_000);
  const facts = make(clock);
  const since = (snapshot: ClusterSnapshot): number | undefined => facts(snapshot).containers['1']?.sinceMs;
  assert.equal(since(snapshotOf()), 1_000);
  clock.advance(500);
  assert.equal(since(snapshotOf()), 1_000);
  const moved = { 'container-1': child('x:2', { alive: { member: 'follower' } }) };
  assert.equal(since(snapshotOf({}, moved)), 1_500);
  clock.advance(500);
  const successor = { ...report(1, 'member'), taskId: 'c-s1-g1-i2' };
  assert.equal(since(snapshotOf({ reports: { 1: successor } }, moved)), 2_000);
});

test('an agent that sent an offer is listed even if it runs no container', () => {
  const facts = make();
  const offer = { offerId: 'o', agentId: 'agent-9', hostname: 'host-9', cpusMillis: 1, memMillis: 1, attributes: {} };
  assert.deepEqual(facts(snapshotOf(), [{ type: 'other' }, { type: 'offers.received', offers: [offer] }]).agents['agent-9'], {
    hostname: 'host-9',
  });
  assert.deepEqual(facts(snapshotOf()).agents['agent-9'], { hostname: 'host-9' }, 'it stays known');
});

test('an agent that Mesos has lost is unreachable until its host makes an offer, under any id', () => {
  const facts = make();
  const offerFrom = (agentId: string) => ({ type: 'offers.received', offers: [{ agentId, hostname: 'host-9' }] });
  const after = (...events: readonly object[]) => facts(snapshotOf(), events).agents['agent-9']?.isUnreachable;
  assert.equal(after(offerFrom('agent-9'), { type: 'agent.failed', agentId: 'agent-9' }), true);
  assert.equal(after(), true);
  assert.equal(after(offerFrom('agent-10')), undefined);
});
