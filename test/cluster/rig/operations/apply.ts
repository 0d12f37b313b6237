/** Rolling changes. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { steadyLoad } from '../../../../bench/steady-load.ts';
import { command } from '../../../../src/util/process.ts';
import { runCell } from '../../../../src/operations/verify/jupyter-probe.ts';
import { GatewayClient } from '../../../../src/adapters/gateway-client.ts';
import { ApiClient } from '../../../../src/api/client.ts';
import { readClusterFiles, socketPath } from '../../../../src/modes/local/access/cluster-files.ts';
import type { ChangePlan } from '../../../../src/domain/changes/changes.ts';
import { clusterPaths } from '../../../../src/modes/local/description.ts';
import { readSavedSettings } from '../../../../src/modes/local/settings/saved-settings.ts';
import { until } from '../../../support/deadline.ts';
import { healthy, listen, main, name, regent, scratch, tryRegent } from '../test-cluster.ts';

const api = new ApiClient({ socket: socketPath(name) });
const docker = (...args: string[]) => command('docker', ['-H', readClusterFiles(name).cluster.dockerHost, ...args]);
const saved = () => readSavedSettings(clusterPaths(name), null);
const containerIds = async () => (await healthy()).containers.map(({ containerId }) => containerId ?? '');
const inspect = async (format: string) => [
  ...new Set((await docker('inspect', '--format', format, ...(await containerIds()))).trim().split('\n')),
];

export function applyTests(): void {
  test('a dry run plans the followers first, and neither it nor a refused change alters anything', async () => {
    const before = [await containerIds(), saved()];
    const plan = JSON.parse(await regent('apply', '--mem', '1G', '--dry-run', '--json')) as ChangePlan;
    assert.deepEqual([plan.to.memMib, plan.replace.map(({ isLeader }) => isLeader)], [1024, [false, false, true]]);
    const config = join(scratch, 'resize.yaml');
    writeFileSync(config, 'nodes: 5\nmem: 1G\n');
    for (const args of [
      ['--mem', '1'],
      ['--mem', '900G'],
      ['--image', config],
      ['--config', config],
    ])
      assert.equal((await tryRegent('apply', ...args)).exitCode, 2);
    assert.deepEqual([await containerIds(), saved()], before);
  });

  test('the log level changes without a restart', async () => {
    const before = await healthy();
    await regent('apply', '--log-level', 'DEBUG');
    const { pid, rollout, applied } = await api.status();
    assert.deepEqual([pid, rollout, applied?.logLevel, saved().settings['log-level']], [before.pid, before.rollout, 'debug', 'debug']);
  });

  test('an image that does not start is rolled back and not saved', async () => {
    const before = [await inspect('{{.Image}}'), saved(), readClusterFiles(name).cluster.image];
    const archive = join(scratch, 'empty-image.tar');
    writeFileSync(archive, Buffer.alloc(1024));
    await docker('import', archive, 'empty:1');
    await docker('save', '--output', archive, 'empty:1');
    const { exitCode, stdout } = await tryRegent('apply', '--image', archive, '--json');
    assert.equal(exitCode, 1);
    assert.match(stdout, /REGENT_ROLLED_BACK/);
    assert.deepEqual([await inspect('{{.Image}}'), saved(), readClusterFiles(name).cluster.image], before);
  });

  test('a dry run refuses the requirements that the build would refuse', async () => {
    const requirements = join(scratch, 'unsupported.txt');
    writeFileSync(requirements, 'jupyter-server-ydoc\n');
    const { exitCode, stderr } = await tryRegent('apply', '--requirements', requirements, '--dry-run');
    assert.match(stderr, /jupyter-server-ydoc cannot work in a cluster/);
    assert.equal(exitCode, 2);
    writeFileSync(requirements, 'roman==4.2\n');
    assert.match(await regent('apply', '--requirements', requirements, '--dry-run'), /image.*Dry run: nothing was changed/s);
  });

  test('memory, CPUs and packages roll out without a failed request, although the command and the daemon are killed', async (t) => {
    const { token } = JSON.parse(await regent('token', '--json')) as { token: string };
    await regent('ssh', '--root', `${name}-0`, '--', 'etcdctl', 'put', 'rollout', 'kept');
    const requirements = join(scratch, 'requirements.txt');
    writeFileSync(requirements, 'roman==4.2\n');
    const change = ['--mem', '1100', '--cpus', '0.75', '--requirements', requirements];
    const child = spawn(process.execPath, [main, 'apply', '--name', name, '--quiet', ...change], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    t.after(() => child.kill('SIGKILL'));
    const { pid } = await api.until(({ rollout }) => rollout?.phase === 'rolling' || child.exitCode !== null, { timeoutMs: 600_000 });
    assert.equal(child.exitCode, null);
    const gateway = new GatewayClient(listen, readClusterFiles(name).settings['tls-cert']);
    const load = steadyLoad(gateway, token, 10);
    t.after(async () => {
      await load.stop();
      await gateway.close();
    });
    child.kill('SIGKILL');
    process.kill(pid, 'SIGKILL');
    await until('the settings are saved', () => saved().settings['mem'] === '1100', 300_000, 250);
    assert.deepEqual((await load.stop()).failures, []);

    assert.deepEqual(await inspect('{{.HostConfig.Memory}} {{.HostConfig.CpuShares}} {{.Config.Image}}'), [
      `${1100 * 2 ** 20} 768 ${readClusterFiles(name).cluster.image}`,
    ]);
    assert.equal(await regent('ssh', '--root', `${name}-1`, '--', 'etcdctl', 'get', '--print-value-only', 'rollout'), 'kept');
    const { id } = (await (await gateway.ask(`/api/kernels?token=${token}`, { method: 'POST' })).json()) as { id: string };
    assert.match(
      await runCell(
        `${gateway.socketUrl}/api/kernels/${id}/channels?token=${token}`,
        'import roman; print(roman.toRoman(42))',
        false,
        gateway.socketOptions,
      ),
      /XLII/,
    );
    assert.equal((JSON.parse(await regent('apply', '--json', ...change)) as ChangePlan).rolloutId, null);
  });
}
