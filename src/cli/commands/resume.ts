import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import { printResult, type Output } from '../../util/output.ts';

export async function resume(options: Options, output: Output): Promise<number> {
  const { name, api } = await findCluster(options);
  await api.order({ type: 'cluster.resume' });
  await api.until(({ tags }) => !tags.includes('paused'));
  printResult(output, { name, paused: false }, `${name} is resumed. \`./regent status\` shows any repairs.`);
  return 0;
}
