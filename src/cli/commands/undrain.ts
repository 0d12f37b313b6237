import type { Options } from '../../config/options.ts';
import { findCluster } from '../../targets/find-target.ts';
import { requireKnownAgent } from '../../targets/operations/known-agent.ts';
import type { Output } from '../../util/output.ts';

export async function undrain(options: Options, output: Output, [agent = '']: readonly string[]): Promise<number> {
  const cluster = await findCluster(options);
  await requireKnownAgent(cluster, agent);
  await cluster.api.order({ type: 'agent.undrain', hostname: agent });
  if (output.json) output.out(`${JSON.stringify({ name: cluster.name, agent })}\n`);
  else output.out(`${agent} accepts containers again. Containers that share an agent are rebalanced within two minutes.\n`);
  return 0;
}
