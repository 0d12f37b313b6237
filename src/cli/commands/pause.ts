import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import { printResult, type Output } from '../../util/output.ts';

export async function pause(options: Options, output: Output): Promise<number> {
  const { name, api } = await findCluster(options);
  await api.order({ type: 'cluster.pause' });
  await api.until(({ tags }) => tags.includes('paused') && !tags.includes('savingCommand'));
  const text = `${name} is paused. Its containers keep running, without repair or failover, until \`./regent resume\`.`;
  printResult(output, { name, paused: true }, text);
  return 0;
}
