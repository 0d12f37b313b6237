/** What JupyterLab's status bar learns from the daemon. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { GatewayClient } from '../../../../src/adapters/gateway-client.ts';
import { readClusterFiles } from '../../../../src/modes/local/access/cluster-files.ts';
import { servicesFolder } from '../../../../src/modes/local/description.ts';
import { startService, stopService } from '../../../../src/modes/local/host/services.ts';
import { daemonNames } from '../../../../src/modes/local/settings/settings.ts';
import { until } from '../../../support/deadline.ts';
import { slow } from '../../../support/tags.ts';
import { healthy, listen, name, regent } from '../test-cluster.ts';

export function statusBarTests(): void {
  test('Jupyter reports a stopped store, a pause and a dead daemon, and health after a switchover', slow, async (t) => {
    const { cluster, settings } = readClusterFiles(name);
    const [token, services] = [await regent('token'), servicesFolder(cluster)];
    const gateway = new GatewayClient(listen, settings['tls-cert'], { baseUrl: settings['base-url'] ?? '/' });
    t.after(() => gateway.close());
    const read = async (): Promise<readonly unknown[]> => {
      const response = await gateway.ask(`/api/regent/status?token=${token}`);
      const { health, daemon, replicas } = (response.ok ? await response.json() : {}) as Record<string, unknown>;
      return [health, daemon, replicas];
    };
    const reports = (...expected: readonly unknown[]): Promise<unknown> =>
      until('the status arrives', async () => isDeepStrictEqual(await read(), expected), 60_000, 500).catch(async () =>
        assert.deepEqual(await read(), expected),
      );
    const all = { online: 3, total: 3 };

    await regent('switchover');
    await reports('healthy', 'active', all);

    await regent('pause');
    try {
      await reports('degraded', 'paused', all);
    } finally {
      await regent('resume');
    }

    await stopService(services, 'ceph-osd-agent3');
    try {
      await reports('degraded', 'active', { online: 2, total: 3 });
    } finally {
      await startService(services, 'ceph-osd-agent3');
    }

    const daemons = daemonNames(Number(settings['standbys'] ?? 0));
    await Promise.all(daemons.map((daemon) => stopService(services, daemon)));
    try {
      await reports('degraded', 'unresponsive', 'unknown');
    } finally {
      await Promise.all(daemons.map((daemon) => startService(services, daemon)));
    }
    await healthy();
    await reports('healthy', 'active', all);
  });
}
