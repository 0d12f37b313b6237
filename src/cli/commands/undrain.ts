import type { Options } from '../../targets/selection.ts';
import { findCluster } from '../../targets/find-target.ts';
import { requireKnownAgent } from '../../targets/operations/known-agent.ts';
import type { Output } from '../../util/output.ts';

export async function undrain(agent: string, options: Options, output: Output): Promise<number> {
  const cluster = await findCluster(options);
  await requireKnownAgent(cluster, agent);
  await cluster.api.order({ type: 'agent.undrain', hostname: agent });
  if (output.json) output.out(`${JSON.stringify({ name: cluster.name, agent })}\n`);
  else output.out(`${agent} accepts containers again. Containers that share an agent are rebalanced within two minutes.\n`);
  return 0;
}
