import type { Options } from '../../config/options.ts';
import { findCluster } from '../../targets/find-target.ts';
import type { Output } from '../../util/output.ts';

export async function pause(options: Options, output: Output): Promise<number> {
  const { name, api } = await findCluster(options);
  await api.order({ type: 'cluster.pause' });
  await api.until(({ state }) => state.startsWith('paused.holding'));
  if (output.json) output.out(`${JSON.stringify({ name, paused: true })}\n`);
  else output.out(`${name} is paused. Its containers keep running, without repair or failover, until \`./regent resume\`.\n`);
  return 0;
}
