import { readJupyterUrl, readTokens } from '../cluster-access.ts';
import type { Options } from '../cluster-selection.ts';
import { findCluster } from '../find-cluster.ts';
import type { Output } from '../output.ts';

export async function token(options: Options, output: Output): Promise<number> {
  const cluster = await findCluster(options);
  const { jupyter } = await readTokens(cluster);
  const url = `${await readJupyterUrl(cluster)}?token=${jupyter}`;
  if (output.json) output.out(`${JSON.stringify({ name: cluster.name, token: jupyter, url })}\n`);
  else output.out(`${options['url'] === true ? url : jupyter}\n`);
  return 0;
}
