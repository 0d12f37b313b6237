/** Checks a deployment on servers that have more network configuration than Regent's. */
import assert from 'node:assert/strict';
import { until } from '../patience.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';

/** Applies a hardened image's setting, as an update of procps or systemd does. */
export async function checkSysctlReload(cluster: DeployedCluster, client: JupyterClient): Promise<void> {
  const { containers } = await cluster.healthy();
  const { servers } = cluster.site;
  await Promise.all(servers.map(({ host }) => host.sh('echo net.ipv4.ip_forward=0 | sysctl --load=-')));
  try {
    for (const { name, host } of servers) {
      const connect = containers.map(({ address }) => `: >/dev/tcp/${address}/22`).join(' && ');
      const reaches = async (): Promise<boolean> => (await host.run(['timeout', '5', 'bash', '--norc', '-c', connect])).exitCode === 0;
      await until(`${name} reaches every container`, reaches, 30_000);
    }
    await client.assertCellRuns();
    const taskIds = (all: typeof containers): readonly string[] => all.map(({ taskId }) => taskId).sort();
    assert.deepEqual(taskIds((await cluster.healthy()).containers), taskIds(containers));
  } finally {
    await Promise.all(servers.map(({ host }) => host.sh('sysctl --write net.ipv4.ip_forward=1')));
  }
}
