import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newResource } from '../../../../src/adapters/calico/new-resource.ts';
import { admissionPolicy, blockedConnections, type Admission } from '../../../../src/protocols/calico/admission.ts';
import { profileOf, type EntityRule, type PolicySpec, type Rule } from '../../../../src/protocols/calico/resources.ts';
import { verdictOf, type Party, type Policies } from '../../../../src/protocols/calico/verdict.ts';

const labels = { 'regent-cluster': 'lab' };
const container = { address: '10.60.0.1', labels };
const admission: Admission = {
  cluster: 'lab',
  network: 'net',
  clients: [
    { role: 'daemon', address: '10.50.0.1' },
    { role: 'gateway', address: '10.50.0.2' },
  ],
  containers: [container, { address: '10.60.0.2', labels }],
};
const neighbour = { address: '10.60.0.9', labels: {} };
const allowDaemon: Rule = { action: 'Allow', source: { nets: ['10.50.0.1/32'] } };

const siteWith = (...specs: readonly PolicySpec[]): Policies => ({
  tiers: [newResource('Tier', 'default', { order: 1_000_000, defaultAction: 'Deny' })],
  policies: specs.map((spec) => newResource('GlobalNetworkPolicy', 'site', spec)),
  profiles: [],
  networkSets: [],
});
const admitted = (site: Policies): Policies => ({
  ...site,
  policies: [...site.policies, newResource('GlobalNetworkPolicy', 'own', admissionPolicy(admission, site))],
});
const reaches = (all: Policies, from: Party, port: number): boolean =>
  verdictOf(all, 'net', 'ingress', from, { ...container, port }).isAllowed;

test("the network's profile blocks daemon and gateway, and the policy opens only their ports", () => {
  assert.deepEqual(blockedConnections(admission, siteWith()), [
    'TCP 22, 2379, 2380, 8888 from the daemon at 10.50.0.1 (no rule of the profile net allows it)',
    'TCP 8888 from the gateway at 10.50.0.2 (no rule of the profile net allows it)',
  ]);
  const all = admitted(siteWith());
  assert.deepEqual(blockedConnections(admission, all), []);
  assert.ok(!reaches(all, { address: '10.50.0.1' }, 9_000));
  assert.ok(!reaches(all, { address: '10.50.0.2' }, 22));
  assert.ok(!reaches(all, { address: '10.50.0.3' }, 8_888));
  assert.ok(reaches(all, neighbour, 2_379), 'what the profile allows stays open');
});

test('a single Allow rule cuts the containers off from each other, and the policy reconnects only them', () => {
  const site = siteWith({ order: 10, selector: 'has(regent-cluster)', ingress: [allowDaemon] });
  assert.equal(blockedConnections(admission, site).at(-1), 'TCP 2379, 2380 between the containers (no rule of the policy site allows it)');
  assert.deepEqual(blockedConnections(admission, admitted(site)), []);
  assert.ok(!reaches(admitted(site), neighbour, 2_379));
});

test("a site's Deny holds and is named, wherever it comes in the order", () => {
  const ingress: readonly Rule[] = [{ action: 'Deny', protocol: 'TCP', source: { nets: ['10.50.0.0/24'] }, destination: { ports: [22] } }];
  const sites: readonly (readonly [Policies, string])[] = [
    [siteWith({ order: 5_000, ingress }), 'the policy site'],
    [siteWith({ ingress }), 'the policy site'],
    [
      {
        ...siteWith(),
        profiles: [newResource('Profile', 'net', { ingress: [...ingress, { action: 'Allow' }], egress: [{ action: 'Allow' }] })],
      },
      'the profile net',
    ],
  ];
  for (const [site, by] of sites)
    assert.deepEqual(blockedConnections(admission, admitted(site)), [`TCP 22 from the daemon at 10.50.0.1 (${by} denies it)`]);
});

test("the policy does not skip a site's unordered policy that alone connects the containers", () => {
  const site: Policies = {
    ...siteWith({ ingress: [{ action: 'Allow', source: { selector: 'has(regent-cluster)' } }] }),
    profiles: [newResource('Profile', 'net', { ingress: [], egress: [{ action: 'Allow' }] })],
  };
  assert.deepEqual(blockedConnections({ ...admission, clients: [] }, site), []);
  assert.deepEqual(blockedConnections(admission, admitted(site)), []);
  assert.ok(!reaches(admitted(site), neighbour, 2_379));
});

test("a site's Pass that skips the policy is named", () => {
  assert.deepEqual(blockedConnections(admission, admitted(siteWith({ order: 10, ingress: [allowDaemon, { action: 'Pass' }] }))), [
    'TCP 8888 from the gateway at 10.50.0.2 (the policy site passes it on, and no rule of the profile net allows it)',
  ]);
});

test('an egress policy that separates the containers is named', () => {
  assert.deepEqual(blockedConnections(admission, admitted(siteWith({ order: 10, egress: [{ action: 'Deny' }] }))), [
    'TCP 2379, 2380 between the containers (the policy site denies it)',
  ]);
});

const deny: Rule = { action: 'Deny' };

test('a Deny that Calico does not apply to the containers neither removes the Allow nor is blamed', () => {
  const unrelated: readonly PolicySpec[] = [
    { namespaceSelector: "team == 'payments'", ingress: [deny], egress: [deny] },
    { namespaceSelector: 'has(regent-cluster)', ingress: [deny] },
    { namespaceSelector: 'global()', ingress: [deny] },
    { serviceAccountSelector: 'all()', ingress: [deny] },
    { serviceAccountSelector: "role == 'db'", ingress: [deny] },
    { selector: 'all()', serviceAccountSelector: "role != 'db'", ingress: [deny] },
    { preDNAT: true, ingress: [deny] },
    { doNotTrack: true, ingress: [deny], egress: [deny] },
    { ingress: [{ ...deny, ipVersion: 6 }] },
  ];
  for (const spec of unrelated) {
    const all = admitted(siteWith({ order: 10, ...spec }));
    assert.deepEqual(blockedConnections(admission, all), [], JSON.stringify(spec));
  }
});

test('a Deny holds if its further conditions select the containers', () => {
  const labelled = newResource('Profile', 'net', { ...profileOf('net'), labelsToApply: { net: '', 'pcns.team': 'data' } });
  const applicable: readonly PolicySpec[] = [
    { namespaceSelector: 'all()', ingress: [deny] },
    { namespaceSelector: "team == 'data'", ingress: [deny] },
    { serviceAccountSelector: '!has(role)', ingress: [deny] },
    { selector: "projectcalico.org/namespace == 'default'", ingress: [deny] },
    { ingress: [{ ...deny, ipVersion: 4 }] },
    { ingress: [{ ...deny, destination: { namespaceSelector: 'all()' } }] },
  ];
  for (const spec of applicable) {
    const site = { ...siteWith(spec), profiles: [labelled] };
    assert.match(blockedConnections(admission, admitted(site))[0] ?? '', /the policy site denies it/, JSON.stringify(spec));
  }
});

test("a rule's namespaces and service accounts limit what it allows", () => {
  const hosts = newResource('GlobalNetworkSet', 'hosts', { nets: ['10.50.0.0/24'] });
  const admits = (source: EntityRule, namespace?: string): readonly boolean[] => {
    const policy = newResource<PolicySpec>('NetworkPolicy', 'site', { ingress: [{ action: 'Allow', source }] });
    const policies = [{ ...policy, metadata: { ...policy.metadata, ...(namespace && { namespace }) } }];
    return [{ address: '10.50.0.1' }, neighbour].map((from) => reaches({ ...siteWith(), policies, networkSets: [hosts] }, from, 22));
  };
  assert.deepEqual(admits({ selector: 'all()' }), [true, true]);
  assert.deepEqual(admits({ selector: 'all()' }, 'default'), [false, true]);
  assert.deepEqual(admits({ notSelector: 'has(other)' }, 'default'), [false, true]);
  assert.deepEqual(admits({ namespaceSelector: 'global()' }, 'default'), [true, false]);
  assert.deepEqual(admits({ namespaceSelector: 'all()' }), [false, true]);
  assert.deepEqual(admits({ namespaceSelector: 'has(team)' }), [false, false]);
  assert.deepEqual(admits({ serviceAccounts: { names: ['builder'] } }), [false, false]);
});
