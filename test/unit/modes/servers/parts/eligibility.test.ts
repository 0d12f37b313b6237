import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { createReadinessProbe } from '../../../../../src/gateway/readiness.ts';
import {
  compareWithPeers,
  nextEligibility,
  type Eligibility,
  type GatewayState,
} from '../../../../../src/modes/servers/parts/floating-address/eligibility.ts';

type Probe = readonly [own: GatewayState, ...peers: GatewayState[]];

/** One probe per second. Returns `y` or `n` for each. */
function eligibilityOver(probes: readonly Probe[], isEligible = true): string {
  let state: Eligibility = { isEligible, worseSinceMs: null };
  return probes
    .map(([own, ...peers], second) => ((state = nextEligibility(state, own, peers, second * 1_000)).isEligible ? 'y' : 'n'))
    .join('');
}

const fourTimes = (...probe: Probe): readonly Probe[] => [probe, probe, probe, probe];

test('a host keeps the floating address during a failover, also if it learns the new route last', () => {
  assert.equal(eligibilityOver([...fourTimes('unready', 'unready', 'down'), ['unready', 'ready', 'down'], ['ready']]), 'yyyyyy');
});

test('a host releases the floating address if its gateway is down, isolated or the only unready one', () => {
  assert.equal(eligibilityOver(fourTimes('down')), 'yynn');
  assert.equal(eligibilityOver(fourTimes('unready', 'down', 'down')), 'yynn');
  assert.equal(eligibilityOver(fourTimes('unready', 'ready', 'unready')), 'yynn');
});

test('single failed probes do not add up', () => {
  assert.equal(eligibilityOver([['down'], ['ready'], ['down'], ['ready'], ['down']]), 'yyyyy');
});

test('a booting host is not eligible until it serves as well as the others', () => {
  assert.equal(eligibilityOver([['down'], ['unready', 'down', 'down'], ['unready', 'ready', 'ready'], ['ready']], false), 'nnny');
  assert.equal(eligibilityOver([['unready', 'unready', 'down']], false), 'y');
});

test('an outage that ends between the probes of two gateways does not move the address, but a lasting difference does', async () => {
  for (const later of ['ready', 'unready'] as const) {
    const { own, peers } = await compareWithPeers(
      'unready',
      () => Promise.resolve(later),
      () => Promise.resolve(['ready', 'ready']),
    );
    assert.equal(nextEligibility({ isEligible: true, worseSinceMs: 0 }, own, peers, 10_000).isEligible, later === 'ready');
  }
});

test('the second probe of the own gateway does not get the cached failure of the first', async (t) => {
  const failures = [507];
  const jupyter = createServer((_, response) => response.writeHead(failures.pop() ?? 204).end()).listen(0, '127.0.0.1');
  t.after(() => jupyter.close());
  await once(jupyter, 'listening');
  const { port } = jupyter.address() as AddressInfo;
  const gateway = createReadinessProbe(() => ({ epoch: 1, container: 'a', address: '127.0.0.1', port }));
  const probe = async (): Promise<GatewayState> => ((await gateway()).ready ? 'ready' : 'unready');
  assert.deepEqual(await compareWithPeers(await probe(), probe, () => Promise.resolve(['ready'])), { own: 'ready', peers: ['ready'] });
});
