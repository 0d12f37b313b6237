import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RouteFollower } from '../../../src/gateway/route-follower.ts';
import { gatewayMetrics } from '../../../src/gateway/metrics.ts';
import type { Proxy } from '../../../src/gateway/proxy.ts';
import type { TlsFiles } from '../../../src/util/tls-files.ts';

async function samples(container: string | null, tls: { expiresMs: number } | null): Promise<readonly string[]> {
  const proxy = { readiness: () => Promise.resolve({ ready: true }), connections: 7, waiting: 3, responses: { '2xx': 5 } };
  const follower = { route: { epoch: 1, container }, isFailsafe: false };
  const text = await gatewayMetrics('demo', proxy as unknown as Proxy, follower as RouteFollower, tls as TlsFiles | null);
  return (text.match(/^regent_(gateway|certificate).*/gm) ?? []).map((line) => line.replace(/\{.*\}/, ''));
}

test('a scrape reports route, load and responses, and the expiry of a certificate in seconds', async () => {
  assert.deepEqual(await samples('a', { expiresMs: 9_000 }), [
    'regent_gateway_ready 1',
    'regent_gateway_route_open 1',
    'regent_gateway_failsafe 0',
    'regent_gateway_connections 7',
    'regent_gateway_waiting_requests 3',
    'regent_gateway_responses_total 5',
    'regent_certificate_expiry_timestamp_seconds 9',
  ]);
});

test('a gateway without a route or TLS reports a closed route and no expiry', async () => {
  assert.deepEqual(
    (await samples(null, null)).filter((line) => /route|certificate/.test(line)),
    ['regent_gateway_route_open 0'],
  );
});
