import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { compileRule } from '../../../../../src/stand-ins/calico/felix/compile-rule.ts';
import { readRules } from '../../../../../src/stand-ins/calico/felix/read-rules.ts';
import { InvalidResourceError } from '../../../../../src/stand-ins/calico/felix/read-json.ts';
import { createRuleSets, shortHash } from '../../../../../src/stand-ins/calico/felix/rule-sets.ts';
import { endpoint, resource, snapshot, type Json } from './values.ts';

const { endpoints, networkSets } = snapshot(
  endpoint('agent1', 'one', '10.60.0.1', { role: 'db' }, { ports: [{ name: 'web', protocol: 'TCP', port: 8080 }] }),
  endpoint(
    'agent2',
    'two',
    '10.60.0.65',
    { role: 'web' },
    {
      ports: [
        { name: 'web', protocol: 'TCP', port: 80 },
        { name: 'dns', protocol: 'UDP', port: 53 },
      ],
    },
  ),
  resource('globalnetworksets', 'office', { nets: ['192.0.2.0/24', '2001:db8::/32'] }, { place: 'office' }),
);
const verdicts = { deny: 'drop', logPrefix: 'calico-packet' };

function compile(rule: Json, namespace?: string): { readonly lines: readonly string[]; readonly sets: readonly string[] } {
  const sets = createRuleSets(endpoints, networkSets);
  const lines = readRules([rule], namespace).flatMap((read) => compileRule(read, sets, verdicts));
  return { lines, sets: sets.declarations() };
}
const golden = (what: string, rule: Json, ...expected: readonly string[]): void => {
  test(what, () => assert.deepEqual(compile(rule).lines, expected));
};

describe('a rule without conditions', () => {
  golden('Allow accepts', { action: 'Allow' }, 'accept');
  golden('Deny drops', { action: 'Deny', source: {}, destination: {} }, 'drop');
  golden('Pass leaves the tier', { action: 'Pass' }, 'return');
  golden('Log logs and continues', { action: 'Log' }, 'log prefix "calico-packet: " level notice');
  test('Deny rejects if Felix is configured to', () => {
    const [rule] = readRules([{ action: 'Deny' }]);
    assert.deepEqual(rule && compileRule(rule, createRuleSets([], []), { ...verdicts, deny: 'reject' }), ['reject']);
  });
});

describe('protocols', () => {
  golden('by name', { action: 'Allow', protocol: 'TCP' }, 'meta l4proto 6 accept');
  golden('by number', { action: 'Allow', protocol: 47 }, 'meta l4proto 47 accept');
  golden('by number written as text', { action: 'Allow', protocol: '132' }, 'meta l4proto 132 accept');
  golden('negated', { action: 'Deny', notProtocol: 'UDP' }, 'meta l4proto != 17 drop');
  test('an unknown one is refused', () => assert.throws(() => compile({ action: 'Allow', protocol: 'IPX' }), InvalidResourceError));
});

describe('networks', () => {
  golden('one', { action: 'Allow', source: { nets: ['10.50.0.1/32'] } }, 'ip saddr 10.50.0.1 accept');
  golden(
    'several, without those contained in others',
    { action: 'Allow', destination: { nets: ['10.1.0.0/16', '10.1.2.0/24', '10.0.0.0/24'] } },
    'ip daddr { 10.0.0.0/24, 10.1.0.0/16 } accept',
  );
  golden('with host bits', { action: 'Allow', source: { nets: ['10.50.0.9/24'] } }, 'ip saddr 10.50.0.0/24 accept');
  golden('negated', { action: 'Deny', source: { notNets: ['10.0.0.0/8'] } }, 'ip saddr != 10.0.0.0/8 drop');
  golden(
    'both',
    { action: 'Allow', source: { nets: ['10.0.0.0/8'], notNets: ['10.1.0.0/16'] } },
    'ip saddr 10.0.0.0/8 ip saddr != 10.1.0.0/16 accept',
  );
  golden('0.0.0.0/0 adds no condition', { action: 'Allow', source: { nets: ['0.0.0.0/0'] } }, 'accept');
  golden('a negated 0.0.0.0/0 never matches', { action: 'Allow', source: { notNets: ['0.0.0.0/0'] } });
  golden('a rule with only IPv6 networks is omitted', { action: 'Deny', source: { nets: ['2001:db8::/32'] } });
  golden(
    'IPv6 networks in a mixed list are skipped',
    { action: 'Deny', source: { nets: ['2001:db8::/32', '10.0.0.1'] } },
    'ip saddr 10.0.0.1 drop',
  );
  golden('an IPv6 rule is omitted', { action: 'Allow', ipVersion: 6 });
});

describe('ports', () => {
  golden('numbers', { action: 'Allow', protocol: 'TCP', destination: { ports: [443, 80] } }, 'meta l4proto 6 th dport { 80, 443 } accept');
  golden(
    'adjacent ranges are merged',
    { action: 'Allow', protocol: 'UDP', source: { ports: ['1000:2000', 2001, '1500:1600'] } },
    'meta l4proto 17 th sport 1000-2001 accept',
  );
  golden('negated', { action: 'Deny', protocol: 'TCP', destination: { notPorts: [22] } }, 'meta l4proto 6 th dport != 22 drop');
  golden(
    'without a protocol, match only protocols that have ports',
    { action: 'Allow', destination: { ports: [80] } },
    'meta l4proto { 6, 17, 132, 136 } th dport 80 accept',
  );
  golden('never match a protocol without ports', { action: 'Allow', protocol: 'ICMP', destination: { ports: [80] } });
  golden(
    'named ones are alternatives to numbers',
    { action: 'Allow', protocol: 'TCP', destination: { ports: ['web', 9000] } },
    'meta l4proto 6 th dport 9000 accept',
    `meta l4proto 6 ip daddr . meta l4proto . th dport @port-${shortHash('web')} accept`,
  );
  golden(
    'negated names',
    { action: 'Deny', protocol: 'TCP', destination: { notPorts: ['web', 22] } },
    `meta l4proto 6 th dport != 22 ip daddr . meta l4proto . th dport != @port-${shortHash('web')} drop`,
  );
  test("a named port resolves to each endpoint's own port", () => {
    const [set] = compile({ action: 'Allow', protocol: 'TCP', destination: { ports: ['web'] } }).sets;
    assert.match(
      set ?? '',
      /type ipv4_addr \. inet_proto \. inet_service\n\s+elements = \{ 10\.60\.0\.1 \. 6 \. 8080, 10\.60\.0\.65 \. 6 \. 80 \}/,
    );
  });
  for (const bad of ['80:70', 70_000, 'a b', '"; flush ruleset'])
    test(`${JSON.stringify(bad)} is refused`, () =>
      assert.throws(() => compile({ action: 'Allow', protocol: 'TCP', destination: { ports: [bad] } }), InvalidResourceError));
});

describe('ICMP', () => {
  golden('type', { action: 'Allow', protocol: 'ICMP', icmp: { type: 8 } }, 'meta l4proto 1 icmp type 8 accept');
  golden(
    'type and code',
    { action: 'Allow', protocol: 'ICMP', icmp: { type: 3, code: 4 } },
    'meta l4proto 1 icmp type . icmp code { 3 . 4 } accept',
  );
  golden(
    'negated, type and code together',
    { action: 'Deny', protocol: 'ICMP', notICMP: { type: 8, code: 0 } },
    'meta l4proto 1 icmp type . icmp code != { 8 . 0 } drop',
  );
  golden('never matches TCP', { action: 'Allow', protocol: 'TCP', icmp: { type: 8 } });
});

describe('selectors', () => {
  const elements = (rule: Json, namespace?: string): readonly string[] =>
    compile(rule, namespace).sets.map((set) => /elements = \{ (.*) \}/.exec(set)?.[1] ?? '');
  golden(
    'compile to a set',
    { action: 'Allow', source: { selector: "role == 'web'" } },
    `ip saddr @selected-${shortHash("role == 'web'")} accept`,
  );
  golden(
    'negated',
    { action: 'Deny', source: { notSelector: "role == 'web'" } },
    `ip saddr != @selected-${shortHash("role == 'web'")} drop`,
  );
  test('the set holds the addresses of the selected endpoints on all agents', () =>
    assert.deepEqual(elements({ action: 'Allow', source: { selector: 'has(role)' } }), ['10.60.0.1, 10.60.0.65']));
  test('a selector without endpoints matches none', () =>
    assert.deepEqual(elements({ action: 'Allow', source: { selector: "role == 'none'" } }), ['']));
  test('a selector also matches network sets, with their IPv4 networks', () => {
    const { sets } = compile({ action: 'Allow', source: { selector: "place == 'office'" } });
    assert.match(sets[0] ?? '', /flags interval\n\s+elements = \{ 192\.0\.2\.0\/24 \}/);
  });
  test("a namespaced policy's selector is limited to its namespace", () => {
    assert.deepEqual(elements({ action: 'Allow', source: { selector: 'all()' } }, 'other'), ['']);
    assert.deepEqual(elements({ action: 'Allow', source: { selector: 'has(role)' } }, 'default'), ['10.60.0.1, 10.60.0.65']);
  });
  test('global() selects resources without a namespace', () =>
    assert.deepEqual(elements({ action: 'Allow', source: { namespaceSelector: 'global()' } }), ['192.0.2.0/24']));
  test('service accounts without endpoints match none', () =>
    assert.deepEqual(elements({ action: 'Allow', source: { serviceAccounts: { names: ['x'] } } }), ['']));
  golden(
    'combined with networks, both must match',
    { action: 'Allow', source: { selector: "role == 'web'", nets: ['10.60.0.0/26'] } },
    `ip saddr 10.60.0.0/26 ip saddr @selected-${shortHash("role == 'web'")} accept`,
  );
  test('an unparsable selector is refused', () =>
    assert.throws(() => compile({ action: 'Allow', source: { selector: 'role = web' } }), InvalidResourceError));
});

describe('matches that need Kubernetes or a proxy', () => {
  golden('Allow with an HTTP match is omitted', { action: 'Allow', http: { methods: ['GET'] } });
  golden('Deny applies without its HTTP match', { action: 'Deny', protocol: 'TCP', http: { methods: ['GET'] } }, 'meta l4proto 6 drop');
  golden('Allow with a service match is omitted', { action: 'Allow', destination: { services: { name: 'x' } } });
});

test('an unknown action is refused', () => assert.throws(() => compile({ action: 'Maybe' }), InvalidResourceError));
