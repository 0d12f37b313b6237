import { readJupyterUrl, readTokens } from '../../targets/cluster-access.ts';
import type { Options } from '../../targets/selection.ts';
import { askControlHost, statusIfActive } from '../../targets/servers/access/cluster.ts';
import { jupyterUrl } from '../../targets/servers/access/jupyter-url.ts';
import { findCluster, type Cluster } from '../../targets/find-target.ts';
import type { Output } from '../../util/output.ts';

export async function token(options: Options, output: Output): Promise<number> {
  const cluster = await findCluster(options);
  const { jupyter, address } = await readLogin(cluster);
  const url = `${address}?token=${jupyter}`;
  if (output.json) output.out(`${JSON.stringify({ name: cluster.name, token: jupyter, url })}\n`);
  else output.out(`${options['url'] === true ? url : jupyter}\n`);
  return 0;
}

async function readLogin(cluster: Cluster): Promise<{ readonly jupyter: string; readonly address: string | undefined }> {
  const { servers } = cluster;
  if (servers !== undefined && (await statusIfActive(cluster)) === null)
    return { jupyter: await askControlHost(servers, 'token'), address: jupyterUrl(await servers.deployment()) };
  return { jupyter: (await readTokens(cluster)).jupyter, address: await readJupyterUrl(cluster) };
}
