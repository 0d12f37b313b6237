import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  deploymentProblems,
  isRedundant,
  standInNotice,
  type DeploymentStatus,
  type HostReport,
} from '../../../../src/domain/monitoring/host-health.ts';
import { deploymentLines } from '../../../../src/operations/status/hosts-text.ts';

/** Control hosts a, b and c, and the worker d. `null` is an unreachable host. */
function site(changes: Readonly<Record<string, Partial<HostReport> | null>> = {}): DeploymentStatus {
  const hosts = ['a', 'b', 'c', 'd'].map((name) => {
    const healthy = { version: '1', services: [], hasFloatingAddress: name === 'a', isDaemonActive: false, brick: null, freeMib: 9_000 };
    const state = changes[name] === null ? { report: null, error: 'timeout' } : { report: { ...healthy, ...changes[name] }, error: null };
    return { name, address: '', isControl: name !== 'd', ...state };
  });
  return { floatingAddress: '192.0.2.100', mesos: 'installed', calico: 'installed', hosts };
}

const space = (freeGib: number): Partial<HostReport> => ({ space: { totalBytes: 10 * 2 ** 30, freeBytes: freeGib * 2 ** 30 } });

const cases: readonly (readonly [what: string, DeploymentStatus, voters: string, isRedundant: boolean, problems: RegExp])[] = [
  ['a healthy site', site(), 'abc', true, /^$/],
  ['five voters on three hosts', site(), 'aabbc', true, /^$/],
  ['a site behind a load balancer', { ...site({ a: { hasFloatingAddress: false } }), floatingAddress: null }, 'abc', true, /^$/],
  ['a lost worker without a voter', site({ d: null }), 'abc', true, /^d is unreachable: timeout$/],
  ['a nearly full disk', site({ b: { freeMib: 100 } }), 'abc', true, /^only 100 MiB are free on b$/],
  ['a store with a fifth free', site({ b: space(2) }), 'abc', true, /^$/],
  ['a nearly full store', site({ a: space(5), b: space(1) }), 'abc', true, /^the shared storage is almost full: 1.0 of 10.0 GiB free$/],
  ['full stores', site({ a: space(0), b: space(0) }), 'abc', true, /^the shared storage is full, so saves fail: 0.0 of 10.0 GiB free$/],
  ['an unfinished upgrade', site({ b: { version: '2' } }), 'abc', true, /different versions: 1, 2$/],
  ['a lost worker with a voter', site({ d: null }), 'abd', false, /^d is unreachable/],
  ['a lost control host', site({ c: null }), 'abd', false, /^c is unreachable/],
  [
    'a failed service',
    site({ b: { services: [{ name: 'zookeeper', unit: '', state: 'failed' }] } }),
    'abc',
    false,
    /^zookeeper on b is failed$/,
  ],
  ['an offline replica', site({ b: { brick: { isOnline: false, pendingHeals: 0 } } }), 'abc', false, /replica on b is offline$/],
  ['a pending heal', site({ b: { brick: { isOnline: true, pendingHeals: 7 } } }), 'abc', false, /7 of the objects on b lack a copy$/],
  ['an address without a holder', site({ a: { hasFloatingAddress: false } }), 'abc', false, /^no reachable host holds/],
  ['an address with two holders', site({ b: { hasFloatingAddress: true } }), 'abc', false, /^a and b each hold/],
  ['half of the voters on one host', site(), 'aabc', false, /^a runs 2 of 4 etcd voters/],
  ['a missing voter', site(), 'ab', false, /^$/],
];

for (const [what, deployment, voters, expected, problems] of cases)
  test(`redundancy is ${expected ? 'kept' : 'lost'} with ${what}`, () => {
    const containers = voters.split('').map((agent) => ({ agent, tags: ['member'] as const, etcdMember: 'follower' as const }));
    assert.equal(isRedundant(deployment, containers), expected);
    assert.match(
      deploymentProblems(deployment, containers)
        .map(({ message }) => message)
        .join('\n'),
      problems,
    );
  });

test('replacing a host is advised only while most control hosts respond', () => {
  const advice = (deployment: DeploymentStatus): readonly string[] => deploymentProblems(deployment, []).map(({ fix }) => fix);
  for (const fix of advice(site({ c: null, d: null }))) assert.match(fix, /deploy again/);
  const [first, ...others] = deploymentProblems(site({ b: null, c: null, d: null }), []);
  assert.match(first?.message ?? '', /^2 of 3 control hosts are unreachable \(b, c\)/);
  assert.match(first?.fix ?? '', /^Bring one back.*regent recover.*regent restore --config FILE/);
  for (const { fix } of others) assert.doesNotMatch(fix, /deploy|replace/);
  assert.match(advice(site({ a: null, b: null, c: null }))[0] ?? '', /Bring two back/);
});

test('only embedded engines are reported as stand-ins', () => {
  assert.equal(standInNotice({ mesos: 'installed', calico: 'external' }), null);
  assert.match(standInNotice({ mesos: 'installed', calico: 'embedded' }) ?? '', /^the embedded Calico stands in/);
});

test('a voter that is unreachable or being evicted gives no redundancy', () => {
  const tagsByAgent = { a: ['member'], b: ['member'], c: [] } as const;
  const containers = Object.entries(tagsByAgent).map(([agent, tags]) => ({ agent, tags, etcdMember: 'follower' as const }));
  assert.equal(isRedundant(site(), containers), false);
});

test("status shows the replicas and the fullest store's space, and nothing for a site's storage", () => {
  const lineOf = (deployment: DeploymentStatus): string | undefined =>
    deploymentLines(deployment, []).find((line) => line.startsWith('Storage'));
  const replica = (pendingHeals: number, freeGib = 8): Partial<HostReport> => ({
    brick: { isOnline: true, pendingHeals },
    ...space(freeGib),
  });
  assert.equal(
    lineOf(site({ a: replica(0), b: replica(0, 7.5), c: replica(0) })),
    'Storage   3 of 3 replicas online; 7.5 of 10.0 GiB free',
  );
  assert.equal(
    lineOf(site({ a: replica(4), b: replica(0), c: replica(0) })),
    'Storage   3 of 3 replicas online, recovering; 8.0 of 10.0 GiB free',
  );
  assert.equal(lineOf(site({ a: replica(4), b: replica(0), c: null })), 'Storage   2 of 3 replicas online; 8.0 of 10.0 GiB free');
  assert.equal(lineOf(site()), undefined);
});

test('the advice for a full store names its setting', () => {
  assert.match(deploymentProblems(site({ a: space(0) }), [])[0]?.fix ?? '', /Delete files, or raise storage-size/);
});
