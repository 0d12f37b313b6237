/** Only the active daemon may cause effects. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdLimits } from '../../../src/domain/etcd/etcd-limits.ts';
import { fenced } from '../../../src/actors/fence.ts';
import type { SubscriptionEvent } from '../../../src/domain/mesos/observations.ts';
import type { ClusterStore } from '../../../src/ports/cluster-store.ts';
import type { EtcdCluster } from '../../../src/ports/etcd-cluster.ts';
import type { MesosScheduler } from '../../../src/ports/mesos.ts';
import type { NodeShell } from '../../../src/ports/node-shell.ts';
import type { Call } from './actors.ts';

const node = { taskId: 't', address: '10.0.0.1' };
const { signal } = new AbortController();

/** Fenced fake ports that record their calls. */
function fencedPorts(holdsLease: () => boolean) {
  const calls: Call[] = [];
  const port = <T>(...names: readonly string[]): T =>
    Object.fromEntries(
      names.map((name) => [name, (...args: readonly unknown[]) => (calls.push([name, ...args.slice(0, 1)]), Promise.resolve())]),
    ) as T;
  const store = { ...port<ClusterStore>('saveNames'), holdsLease };
  const scheduler: MesosScheduler = {
    ...port<MesosScheduler>('launch', 'kill', 'teardown', 'close'),
    subscribe: () => (calls.push(['subscribe']), { send: ({ type }) => void calls.push(['send', type]), close: () => undefined }),
  };
  return {
    calls,
    ...fenced({
      store,
      scheduler,
      etcd: port<EtcdCluster>('statuses', 'members', 'addLearner', 'promote', 'remove', 'moveLeader', 'callElection', 'grantLease'),
      shell: port<NodeShell>(
        'provision',
        'startEtcd',
        'rebuildEtcd',
        'writeHosts',
        'startJupyter',
        'checkHealth',
        'sendRoster',
        'saveKernels',
        'stopJupyter',
        'probeJupyter',
        'probeStorage',
      ),
    }),
  };
}

const effects: readonly (readonly [name: string, act: (ports: ReturnType<typeof fencedPorts>) => Promise<unknown>])[] = [
  ['launch', ({ scheduler }) => scheduler.launch('O', {})],
  ['kill', ({ scheduler }) => scheduler.kill('t', null)],
  ['teardown', ({ scheduler }) => scheduler.teardown()],
  ['addLearner', ({ etcd }) => etcd.addLearner([], 'https://10.0.0.1:2380')],
  ['promote', ({ etcd }) => etcd.promote([], '1')],
  ['remove', ({ etcd }) => etcd.remove([], '1')],
  ['moveLeader', ({ etcd }) => etcd.moveLeader(node, '1')],
  [
    'callElection',
    ({ etcd }) => {
      const ended = { taskId: 'a', memberId: '1', raftTerm: '2' };
      return etcd.callElection({ ...node, memberId: '2', leaderId: '1', raftTerm: '2', isLearner: false }, ended);
    },
  ],
  ['grantLease', ({ etcd }) => etcd.grantLease([], 't', '1')],
  ['provision', ({ shell }) => shell.provision(node, { expectedFingerprint: null, keepsJupyter: true }, signal)],
  [
    'startEtcd',
    ({ shell }) =>
      shell.startEtcd(
        node,
        {
          name: 't',
          initialCluster: '',
          initialClusterState: 'new',
          clusterToken: 'c',
          heartbeatMs: 1,
          electionMs: 1,
          limits: etcdLimits(512),
        },
        signal,
      ),
  ],
  ['rebuildEtcd', ({ shell }) => shell.rebuildEtcd(node, null, signal)],
  ['writeHosts', ({ shell }) => shell.writeHosts(node, '', signal)],
  ['startJupyter', ({ shell }) => shell.startJupyter(node, signal)],
  ['stopJupyter', ({ shell }) => shell.stopJupyter(node, signal)],
  ['sendRoster', ({ shell }) => shell.sendRoster(node, { version: [1, 1], placement: 'leader', hosts: [] }, signal)],
  ['saveKernels', ({ shell }) => shell.saveKernels(node, { withinMs: 1, extraMs: 0 }, signal)],
  ['checkHealth', ({ shell }) => shell.checkHealth(node, { mayServe: false }, signal)],
];

for (const [name, act] of effects) {
  test(`${name} is allowed for the active daemon, and rejected for any other`, async () => {
    const active = fencedPorts(() => true);
    await act(active);
    assert.deepEqual(
      active.calls.map(([called]) => called),
      [name],
    );
    const deposed = fencedPorts(() => false);
    await assert.rejects(act(deposed), { code: 'REGENT_DEPOSED' });
    assert.deepEqual(deposed.calls, []);
  });
}

test('an inactive daemon does not subscribe, which would disconnect the active one', () => {
  const { scheduler, calls } = fencedPorts(() => false);
  const received: SubscriptionEvent[] = [];
  scheduler.subscribe({ frameworkId: 'F' }, (event) => received.push(event));
  assert.deepEqual(calls, []);
  assert.deepEqual(
    received.map(({ type }) => type),
    ['mesos.disconnected'],
  );
});

test('a daemon that is deposed after subscribing sends no call to Mesos, and is notified of the failure', () => {
  let holdsLease = true;
  const { scheduler, calls } = fencedPorts(() => holdsLease);
  const received: SubscriptionEvent[] = [];
  const subscription = scheduler.subscribe({ frameworkId: 'F' }, (event) => received.push(event));
  subscription.send({ type: 'offers.suppress' });
  holdsLease = false;
  subscription.send({ type: 'offers.revive' });
  assert.deepEqual(calls, [['subscribe'], ['send', 'offers.suppress']]);
  assert.deepEqual(
    received.map((event) => event.type === 'mesos.callFailed' && event.call),
    ['offers.revive'],
  );
});

test('reads are not fenced', async () => {
  const { etcd, shell, calls } = fencedPorts(() => false);
  await Promise.all([etcd.statuses([], 1), etcd.members([]), shell.probeJupyter(node, signal), shell.probeStorage(node, signal)]);
  assert.deepEqual(
    calls.map(([name]) => name),
    ['statuses', 'members', 'probeJupyter', 'probeStorage'],
  );
});
