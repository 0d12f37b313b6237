/** The file workload of `chaos mix`, through each server's own mount of the share and through Jupyter. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { shareMount } from '../../../../src/modes/servers/parts/host-storage.ts';
import { hostPaths } from '../../../../src/modes/servers/paths.ts';
import { commandClient, contentsClient } from '../../../../src/operations/verify/chaos/file-clients.ts';
import { FileWorkload } from '../../../../src/operations/verify/chaos/file-workload.ts';
import type { DeployedCluster } from './deployed-cluster.ts';
import type { JupyterClient } from './jupyter-client.ts';

/** Rejects if a read is stale. `work` must end with a healthy cluster. Resolves to a summary. */
export async function checkFilesDuring(cluster: DeployedCluster, client: JupyterClient, work: () => Promise<unknown>): Promise<string> {
  const notebooks = join(shareMount(hostPaths(cluster.name)), 'notebooks');
  const asUser = ['env', `--chdir=${notebooks}`, 'setpriv', '--reuid=1000', '--regid=1000', '--clear-groups'];
  const workload = new FileWorkload({
    containers: () =>
      cluster.site.servers
        .filter(({ host }) => host.isRunning)
        .map(({ name, host }) => commandClient(name, '.', (command, timeoutMs) => host.run([...asUser, ...command], { timeoutMs }))),
    jupyter: contentsClient((method, path, body) => client.request(method, path, body)),
    random: Math.random,
  });
  await work().catch(async (error: unknown) => {
    await workload.stop();
    throw error;
  });
  const { did, violations } = await workload.stop();
  assert.deepEqual(violations, []);
  return did;
}
