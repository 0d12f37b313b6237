/** Regent's evaluation of egress policies (src/protocols/calico/verdict.ts), on resources that Calico's own programs wrote. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { allowedBy, type Policies } from '../../src/protocols/calico/verdict.ts';
import type { PolicySpec, Resource } from '../../src/protocols/calico/resources.ts';
import { readRecordings } from './calico/recordings.ts';

/** The datastore as it was after a recorded step. */
function after(step: string): Policies {
  const values = new Map<string, unknown>();
  for (const { name, diff } of readRecordings()) {
    if (name > `${step}~`) break;
    for (const [key, value] of Object.entries(diff.put)) values.set(key, value);
    for (const key of diff.deleted) values.delete(key);
  }
  const all = <T>(plural: string): readonly T[] =>
    [...values].flatMap(([key, value]) => (key.includes(`/projectcalico.org/${plural}/`) ? [value as T] : []));
  return {
    tiers: all('tiers'),
    policies: all('globalnetworkpolicies'),
    profiles: all('profiles'),
    networkSets: all('globalnetworksets'),
  };
}

const master = { address: '10.50.0.1', port: 5050 };
const node = { cluster: 'regent', role: 'node' };

/** Adds a policy in the format of the recorded one. */
function withPolicy(policies: Policies, name: string, spec: PolicySpec): Policies {
  const [recorded] = after('32').policies;
  assert.ok(recorded !== undefined);
  const policy: Resource<PolicySpec> = { ...recorded, metadata: { ...recorded.metadata, name }, spec };
  return { ...policies, policies: [...policies.policies, policy] };
}

describe("what Calico's policies let containers reach outside their network", () => {
  test("everything, through the CNI plugin's profile, unless an egress policy applies", () => {
    assert.equal(allowedBy(master, after('14'), 'regent', node), 'the profile regent');
    assert.equal(allowedBy(master, after('05'), 'regent', node), 'the profile regent', 'also before there is a profile');
    assert.equal(allowedBy(master, after('32'), 'regent', node), 'the profile regent', 'the recorded policy covers only ingress');
  });

  test('nothing if a policy denies it, which does not affect other containers', () => {
    assert.equal(allowedBy(master, after('30'), 'regent', node), null);
    assert.equal(allowedBy(master, after('30'), 'regent', { role: 'other' }), 'the profile regent');
    assert.equal(allowedBy(master, after('31'), 'regent', node), 'the profile regent', 'the policy is removed again');
  });

  test('the first rule that matches the host and port decides, and unmatched traffic is denied', () => {
    const allowing = (destination: object, order = 1): Policies =>
      withPolicy(after('30'), 'default.opening', {
        order: order / 2,
        selector: 'all()',
        types: ['Egress'],
        egress: [{ action: 'Allow', protocol: 'TCP', source: {}, destination }],
      });
    assert.equal(allowedBy(master, allowing({ nets: ['10.50.0.0/24'] }), 'regent', node), 'the policy default.opening');
    assert.equal(allowedBy(master, allowing({ nets: ['10.50.0.0/24'] }, 4), 'regent', node), null, 'the quarantine is evaluated first');
    assert.equal(allowedBy(master, allowing({ ports: ['5000:5100'] }), 'regent', node), 'the policy default.opening');
    assert.equal(allowedBy(master, allowing({ ports: [80] }), 'regent', node), null);
    assert.equal(allowedBy(master, allowing({ notNets: ['10.50.0.1/32'] }), 'regent', node), null);
    assert.equal(allowedBy(master, allowing({ selector: 'has(regent)' }), 'regent', node), null, 'a host is not an endpoint');
    assert.equal(allowedBy(master, allowing({ ports: [80] }), 'regent', { role: 'other' }), null, 'the tier denies the rest');
  });

  test('a deny rule that depends on the unknown source address is ignored', () => {
    const denying = (source: object): Policies =>
      withPolicy(after('14'), 'default.partly', {
        selector: 'all()',
        types: ['Egress'],
        egress: [
          { action: 'Deny', source, destination: {} },
          { action: 'Pass', source: {}, destination: {} },
        ],
      });
    assert.equal(allowedBy(master, denying({}), 'regent', node), null);
    assert.equal(allowedBy(master, denying({ nets: ['10.60.0.0/26'] }), 'regent', node), 'the profile regent');
  });
});
