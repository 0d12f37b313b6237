import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import { requireKnownAgent } from '../../operations/known-agent.ts';
import { printResult, type Output } from '../../util/output.ts';

export async function undrain(options: Options, output: Output, [agent = '']: readonly string[]): Promise<number> {
  const cluster = await findCluster(options);
  await requireKnownAgent(cluster, agent);
  await cluster.api.order({ type: 'agent.undrain', hostname: agent });
  const text = `${agent} accepts containers again. Once a minute, Regent tries to spread containers that share an agent.`;
  printResult(output, { name: cluster.name, agent }, text);
  return 0;
}
