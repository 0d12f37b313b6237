import assert from 'node:assert/strict';
import { test } from 'node:test';
import { infraOutage } from '../../../../bench/infra-outage.ts';
import { GatewayClient } from '../../../../src/adapters/gateway-client.ts';
import { readClusterFiles } from '../../../../src/modes/local/access/cluster-files.ts';
import { healthy, listen, name, regent } from '../test-cluster.ts';

export function failsafeTests(): void {
  test('a frozen infra etcd costs no request, kernel or WebSocket', async (t) => {
    await healthy();
    const { token } = JSON.parse(await regent('token', '--json')) as { token: string };
    const gateway = new GatewayClient(listen, readClusterFiles(name).settings['tls-cert']);
    t.after(() => gateway.close());
    const { requests, slowestMs, ...result } = await infraOutage(gateway, { name, token, durationMs: 15_000, perSecond: 20 });
    t.diagnostic(`${requests} requests, the slowest in ${Math.round(slowestMs)} ms`);
    assert.deepEqual(result, { failures: [], keptKernel: true, keptWebSocket: true });
    assert.ok(requests > 250);
    assert.match(await regent('logs', 'gateway'), /failsafe mode started[^]*failsafe mode ended/);
    await healthy();
  });
}
