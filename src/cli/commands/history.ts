import { getHistory } from '../../api/routes/failovers.ts';
import type { Options } from '../../config/options.ts';
import { formatDowntime, type Failover, type JupyterHost } from '../../domain/failovers.ts';
import { findCluster } from '../../targets/find-target.ts';
import type { Cluster } from '../../targets/target.ts';
import { printResult, table, type Output } from '../../util/output.ts';

export async function history(options: Options, output: Output): Promise<number> {
  await printHistory(await findCluster(options), output);
  return 0;
}

export async function printHistory({ name, api, requireOperatorApi }: Cluster, output: Output): Promise<void> {
  requireOperatorApi();
  const { failovers } = await api.call(getHistory, undefined);
  const header = ['TIME', 'KIND', 'FROM', 'TO', 'DOWNTIME', 'CAUSE'];
  const text = failovers.length === 0 ? `No failover of ${name} is recorded.` : table([header, ...failovers.map(rowOf)]);
  printResult(output, { name, failovers }, text);
}

function rowOf(failover: Failover): readonly string[] {
  const { atMs, kind, from, to, cause } = failover;
  return [new Date(atMs).toISOString().replace(/\.\d+/, ''), kind, placeOf(from), placeOf(to), formatDowntime(failover), cause];
}

const placeOf = ({ taskId, agent }: JupyterHost): string => (agent === null ? taskId : `${taskId} (${agent})`);
