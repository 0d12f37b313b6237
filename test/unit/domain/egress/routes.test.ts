import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusalOf } from '../../../../src/domain/egress/decision.ts';
import { grantsUnder, unexpired } from '../../../../src/domain/egress/grants.ts';
import { answerFor, exclusionsOf, fixedRoutes, isRouted, refusalOfLookup, type HostPolicy } from '../../../../src/domain/egress/routes.ts';
import { isListed, parseRule } from '../../../../src/domain/egress/rules.ts';
import { readSettings } from '../../../../src/domain/settings.ts';
import { requireOpenableHostPorts, withoutOwnPorts } from '../../../../src/domain/settings/host-ports.ts';
import { egressModeFor } from '../../../../src/modes/servers/plan/egress-mode.ts';

const policyOf = (entries: string, bypass: string | null = null): HostPolicy => ({
  entries: entries.split(','),
  closed: ['10.1.0.1', '10.60.0.0/16', 'fd00::1'],
  hosts: ['10.1.0.1'],
  bypass: bypass?.split(',') ?? null,
});
const settingsOf = (values: Record<string, string>) => readSettings([{ place: (flag) => flag, values }]);

test('the kernel routes exactly the addresses that the proxy would connect to directly', () => {
  const lists = ['0.0.0.0/0', '10.1.0.9/16', '10.1.0.5:80,203.0.113.5:443', '10.1.0.5:443,[fd00::2]:80', 'db.test'];
  for (const entries of ['none', 'internet', 'internet,10.1.0.5:80', ...lists])
    for (const bypass of [null, ...lists]) {
      const policy = policyOf(entries, bypass);
      const routes = fixedRoutes(policy);
      const exclusions = exclusionsOf(policy);
      for (const host of ['10.1.0.1', '10.1.0.5', '10.60.0.2', '203.0.113.5', '169.254.169.254'])
        for (const port of [80, 443]) {
          const isDirect = policy.bypass === null || isListed({ host, port }, policy.bypass);
          const expected = isDirect && refusalOf({ host, port }, [], policy) === null;
          assert.equal(isRouted(host, port, routes, exclusions), expected, `${host}:${port} with ${entries} and ${bypass}`);
        }
    }
});

test('a name opens its listed ports, and nothing if one of its addresses is closed', () => {
  const policy = policyOf('db.test:5432,*.test:443,other.example:22');
  assert.deepEqual(answerFor('db.test', ['10.1.0.5'], policy), { addresses: ['10.1.0.5'], ports: [5432, 443] });
  for (const closed of ['169.254.169.254', '127.0.0.1', '10.1.0.1'])
    assert.ok('refusal' in answerFor('db.test', ['10.1.0.5', closed], policy));
});

test('only an entry with a port opens the host', () => {
  assert.equal(parseRule('host.regent.internal'), null);
  for (const entries of ['internet', '*.internal', '*.regent.internal:5432'])
    assert.equal(refusalOfLookup('host.regent.internal', policyOf(entries)), 'is not listed');
  assert.ok('refusal' in answerFor('any.test', ['127.0.0.1'], policyOf('internet,host.regent.internal:5432')));
});

test("Regent's own ports cannot be named, and a proxy-only cluster has no host ports", () => {
  const listeners = { listen: '127.0.0.1:8000', metrics: '127.0.0.1:9500', 'api-listen': '0.0.0.0:7000' };
  for (const port of [8000, 9500, 9501, 7000, 2379, 5050, 5051, 9099, 789, 3300, 6800, 6831, 1005]) {
    const settings = settingsOf({ ...listeners, egress: `host.regent.internal:${port},db.test:${port}` });
    assert.throws(() => requireOpenableHostPorts(settings), /is a port of Regent's/);
    assert.deepEqual(withoutOwnPorts(settings.egress, settings), [`db.test:${port}`]);
    assert.deepEqual(withoutOwnPorts(settings.egress, settingsOf({}), settings), [`db.test:${port}`]);
  }
  const egress = 'host.regent.internal:5432';
  requireOpenableHostPorts(settingsOf({ egress }));
  assert.throws(() => requireOpenableHostPorts(settingsOf({ egress, 'egress-mode': 'proxy' })), /needs egress-mode routed/);
});

test('an address expires an hour after its last use, unless it has a connection', () => {
  const grants = grantsUnder(
    policyOf('db.test'),
    ['10.1.0.5', '10.1.0.6'].map((address) => ({ name: 'db.test', address, usedAtMs: 0 })),
  );
  assert.equal(unexpired(grants, new Set(), 3_599_000).length, 2);
  assert.deepEqual(
    unexpired(grants, new Set(['10.1.0.6']), 3_600_000).map(({ address }) => address),
    ['10.1.0.6'],
  );
});

test('only a new deployment is routed by default, and the mode outlasts its key', () => {
  assert.equal(egressModeFor(settingsOf({}), undefined), 'routed');
  assert.equal(egressModeFor(settingsOf({}), {}), 'proxy');
  assert.equal(egressModeFor(settingsOf({}), { egressMode: 'routed' }), 'routed');
  assert.equal(egressModeFor(settingsOf({ 'egress-mode': 'routed' }), {}), 'routed');
  assert.equal(egressModeFor(settingsOf({ network: 'site' }), undefined), 'proxy');
});
