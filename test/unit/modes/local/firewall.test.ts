/** Which chains of a host's firewall can drop the traffic on a cluster's bridge, and which rules admit it. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { openingRules } from '../../../../src/modes/local/network/firewall.ts';
import { closesLegacy, closingChains } from '../../../../src/adapters/nftables.ts';

const cluster = {
  bridge: 'rgx-b',
  hostAddress: '10.1.0.1',
  mesosMaster: 'http://10.1.0.1:5050',
  masters: ['http://10.1.0.1:5050'],
  zookeeper: [],
};
const drop = { drop: null };
const chain = (name: string, more: object = {}, family = 'inet', table = 'filter'): object => ({
  chain: { family, table, name, handle: 1, ...more },
});
const rule = (chainName: string, expr: readonly object[], family = 'inet', table = 'filter'): object => ({
  rule: { family, table, chain: chainName, handle: 2, expr },
});
/** As `nft -j list ruleset` of nftables 1.0 prints it. */
const ruleset = (...listed: readonly object[]): string =>
  JSON.stringify({ nftables: [{ metainfo: { json_schema_version: 1 } }, ...listed] });
const names = (json: string): readonly string[] =>
  closingChains(json).map(({ family, table, name, hook }) => `${family} ${table} ${name} ${hook}`);

describe('the chains that can drop', () => {
  test('include those with a drop policy at a hook that bridge traffic passes', () => {
    const policies = ruleset(
      chain('input', { type: 'filter', hook: 'input', prio: 0, policy: 'drop' }),
      chain('output', { type: 'filter', hook: 'output', prio: 0, policy: 'drop' }),
      chain('FORWARD', { type: 'filter', hook: 'forward', prio: 0, policy: 'drop' }, 'ip'),
      chain('v6', { type: 'filter', hook: 'input', prio: 0, policy: 'drop' }, 'ip6'),
      chain('open', { type: 'filter', hook: 'input', prio: 0, policy: 'accept' }),
      rule('open', [{ accept: null }]),
    );
    assert.deepEqual(names(policies), ['inet filter input input', 'inet filter output output', 'ip filter FORWARD forward']);
  });

  test('include those with the REJECT target of iptables', () => {
    const rejecting = ruleset(
      chain('INPUT', { type: 'filter', hook: 'input', prio: 0, policy: 'accept' }, 'ip'),
      rule('INPUT', [{ xt: null }, { xt: { type: 'target', name: 'REJECT' } }], 'ip'),
    );
    assert.deepEqual(names(rejecting), ['ip filter INPUT input']);
  });

  test('include those that jump to a drop or reject rule, even through a cycle', () => {
    const firewalld = ruleset(
      chain('filter_INPUT', { type: 'filter', hook: 'input', prio: 10, policy: 'accept' }, 'inet', 'firewalld'),
      rule('filter_INPUT', [{ jump: { target: 'zones' } }], 'inet', 'firewalld'),
      chain('zones', {}, 'inet', 'firewalld'),
      rule('zones', [{ goto: { target: 'public' } }], 'inet', 'firewalld'),
      chain('public', {}, 'inet', 'firewalld'),
      rule('public', [{ jump: { target: 'zones' } }], 'inet', 'firewalld'),
      rule('public', [{ reject: { type: 'icmpx', expr: 'admin-prohibited' } }], 'inet', 'firewalld'),
      chain('public', { type: 'filter', hook: 'input', prio: 0, policy: 'accept' }, 'ip', 'other'),
      rule('public', [{ counter: { packets: 0, bytes: 0 } }], 'ip', 'other'),
      rule('unused', [drop], 'ip', 'other'),
    );
    assert.deepEqual(names(firewalld), ['inet firewalld filter_INPUT input']);
  });
});

test('iptables-legacy counts as blocking if a policy or a rule drops or rejects', () => {
  assert.equal(closesLegacy('*filter\n:INPUT ACCEPT [0:0]\n:OUTPUT ACCEPT [0:0]\nCOMMIT\n'), false);
  assert.equal(closesLegacy('*filter\n:OUTPUT DROP [0:0]\nCOMMIT\n'), true);
  assert.equal(closesLegacy('*filter\n:INPUT DROP [0:0]\nCOMMIT\n'), true);
  assert.equal(closesLegacy('*filter\n:INPUT ACCEPT [0:0]\n-A INPUT -p tcp -j REJECT --reject-with tcp-reset\nCOMMIT\n'), true);
});

describe('the rules that admit the cluster', () => {
  const rulesFor = (family: string, table: string, name: string, hook: string): readonly string[] =>
    openingRules(cluster, { family, table, name, hook }).map(({ by, rule: words }) => `${by} ${words.join(' ')}`);

  test("use iptables for its own chains, and open only the control plane's ports", () => {
    assert.deepEqual(rulesFor('ip', 'filter', 'INPUT', 'input'), [
      'iptables -i rgx-b -m conntrack --ctstate RELATED,ESTABLISHED',
      'iptables -i rgx-b -d 10.1.0.1 -p tcp -m multiport --dports 2379,5050',
    ]);
    assert.deepEqual(rulesFor('ip', 'filter', 'FORWARD', 'forward'), ['iptables -i rgx-b -o rgx-b']);
  });

  test('use nft for other chains', () => {
    assert.deepEqual(rulesFor('inet', 'filter', 'input', 'input'), [
      'nft iifname "rgx-b" ct state established,related accept',
      'nft iifname "rgx-b" ip daddr 10.1.0.1 tcp dport { 2379, 5050 } accept',
    ]);
    assert.deepEqual(rulesFor('bridge', 'f', 'c', 'forward'), ['nft meta ibrname "rgx-b" accept']);
  });

  test('are empty for prerouting and ingress chains', () => {
    assert.deepEqual(rulesFor('inet', 'raw', 'c', 'prerouting'), []);
    assert.deepEqual(rulesFor('netdev', 'd', 'c', 'ingress'), []);
  });
});
