/** Kernels in the status, and across a planned removal of their container. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCell } from '../../../../src/operations/verify/jupyter-probe.ts';
import { GatewayClient } from '../../../../src/adapters/gateway-client.ts';
import { ApiClient } from '../../../../src/api/client.ts';
import { readClusterFiles, socketPath } from '../../../../src/modes/local/access/cluster-files.ts';
import { clusterPaths } from '../../../../src/modes/local/description.ts';
import { readSavedSettings } from '../../../../src/modes/local/settings/saved-settings.ts';
import { until } from '../../../support/deadline.ts';
import { slow } from '../../../support/tags.ts';
import { healthy, listen, name, regent, tryRegent } from '../test-cluster.ts';

const api = new ApiClient({ socket: socketPath(name) });

export function kernelTests(): void {
  test('a drain names a busy kernel, interrupts it after the timeout, and carries its variables over', slow, async (t) => {
    const before = await healthy();
    await regent('apply', '--kernels', 'spread');
    const { applied, pid } = await api.status();
    assert.deepEqual(
      [applied?.kernels, readSavedSettings(clusterPaths(name), null).settings['kernels'], pid],
      ['spread', 'spread', before.pid],
    );

    const token = await regent('token');
    const { settings } = readClusterFiles(name);
    const gateway = new GatewayClient(listen, settings['tls-cert'], { baseUrl: settings['base-url'] ?? '/' });
    t.after(() => gateway.close());
    const body = JSON.stringify({ path: 'long.ipynb', type: 'notebook', kernel: { name: 'python3' } });
    const response = await gateway.ask(`/api/sessions?token=${token}`, { method: 'POST', body });
    const session = (await response.json()) as { id: string; kernel: { id: string } };
    const run = (code: string): Promise<string> =>
      runCell(`${gateway.socketUrl}/api/kernels/${session.kernel.id}/channels?token=${token}`, code, true, gateway.socketOptions);
    await run('answer = 6 * 7');
    run('import time; time.sleep(3600)').catch(() => undefined);

    const hostOf = async (isBusy: boolean) =>
      (await api.status()).containers.find(({ kernels }) => kernels?.some(({ id, busy }) => id === session.kernel.id && busy === isBusy));
    const host = await until('the status shows the busy kernel', () => hostOf(true), 20_000, 250);
    assert.equal(host.etcdMember, 'follower');
    assert.match(await regent('status'), new RegExp(`^${host.name} .* \\(1 busy\\)$`, 'm'));

    const { exitCode, stderr } = await tryRegent('drain', host.agent ?? '', '--timeout', '10s');
    assert.match(stderr, /waiting up to 10 s for work on .*: long\.ipynb/);
    assert.match(stderr, /warning: interrupting .*: long\.ipynb/);
    // The replacement may take longer than the timeout.
    if (exitCode !== 0) assert.match(stderr, /timed out/);
    await api.until(({ containers }) => containers.every(({ taskId }) => taskId !== host.taskId), { timeoutMs: 180_000 });
    await regent('undrain', host.agent ?? '');

    const output = await until('the kernel runs again', () => run('print(answer)').catch(() => null), 60_000, 500);
    assert.match(output, /^42$/m);
    await gateway.ask(`/api/sessions/${session.id}?token=${token}`, { method: 'DELETE' });
    await regent('apply', '--unset', 'kernels');
    assert.equal((await api.status()).applied?.kernels, 'leader');
    await regent('rebalance');
  });
}
