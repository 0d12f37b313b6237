/** One agent has an empty, writable folder in place of the share. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { agentFolders } from '../../../../src/modes/local/agents/agent-mounts.ts';
import { command } from '../../../../src/util/process.ts';
import { regent, tryRegent } from '../../../support/api/processes.ts';
import { until } from '../../../support/deadline.ts';
import { api, config, healthy, name, site } from './cluster.ts';

export async function refusesAgentWithoutShare(): Promise<void> {
  const { containers, leader } = await healthy();
  const { taskId, agent, containerId } = containers.find((container) => container.taskId === leader) ?? assert.fail('no leader');
  const { share } = agentFolders(site(), site().agents.find((each) => each.name === agent) ?? assert.fail(`no agent ${agent}`));
  await regent('ssh', '--name', name, `${name}-0`, 'echo kept > /shared/notebooks/kept.txt');
  await command('mount', ['-t', 'tmpfs', '-o', 'mode=777,size=1m', 'bare', share]);
  try {
    const moved = await until(
      'Jupyter has left the agent',
      async () => api.status().then((status) => (![null, taskId].includes(status.exposure.container) ? status : null)),
      120_000,
      250,
    );
    assert.ok(
      moved.containers.some((container) => container.taskId === taskId),
      'the member is not evicted',
    );
    assert.match((await tryRegent('status', '--config', config)).stdout, new RegExp(`lacks the marker.* on ${agent} and mount the share`));
    assert.match((await tryRegent('status', '--check', '--config', config)).stdout, /not ready: an agent does not have the shared/);

    await command('docker', ['-H', site().dockerHost, 'kill', containerId ?? '']);
    const repaired = await healthy((status) => status.containers.every((container) => container.agent !== agent));
    assert.match(
      await regent('status', '--config', config),
      new RegExp(`avoiding ${agent}.*lacks the marker.*Mount the share on ${agent}`),
    );
    assert.equal(await regent('status', '--check', '--config', config), 'ready');
    for (const container of repaired.containers)
      assert.equal(await regent('ssh', '--name', name, container.name ?? '', 'cat /shared/notebooks/kept.txt'), 'kept');
    assert.deepEqual(readdirSync(share), [], 'nothing is written to the mount point');
  } finally {
    await command('umount', ['--lazy', share]);
  }
}
