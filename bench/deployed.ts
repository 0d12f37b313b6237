/** A deployment on three test hosts, for benchmarks. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { DeployedCluster } from '../test/servers/hosts/site/deployed-cluster.ts';
import type { JupyterClient } from '../test/servers/hosts/site/jupyter-client.ts';
import { prepareCheckout } from '../test/servers/hosts/site/prepare-checkout.ts';
import { Site } from '../test/servers/hosts/site/site.ts';
import { thisCheckout } from '../test/servers/hosts/test-host.ts';

export interface Deployed {
  readonly cluster: DeployedCluster;
  readonly client: JupyterClient;
  readonly deployMs: number;
}

/** Deploys a checkout for the duration of the work. Each deployment has its own network and workstation. */
export async function withDeployment<T>(work: (deployed: Deployed) => Promise<T>, checkout = thisCheckout): Promise<T> {
  await prepareCheckout();
  const site = await Site.start();
  try {
    const cluster = new DeployedCluster(site);
    cluster.launcher = join(checkout, 'regent');
    // Release 0.8.0 does not have this setting.
    if (existsSync(join(checkout, 'src/storage/ceph'))) cluster.configure({ 'storage-size': '4G' });
    const startMs = performance.now();
    await cluster.deploy();
    const deployMs = performance.now() - startMs;
    await using client = await cluster.client();
    await cluster.redundant();
    return await work({ cluster, client, deployMs });
  } finally {
    await site.destroy();
  }
}
