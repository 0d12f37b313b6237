import { getHistory } from '../../api/routes/failovers.ts';
import type { Options } from '../../config/options.ts';
import { withContainerLabels } from '../../domain/container-labels.ts';
import { formatDowntime, type Failover, type JupyterHost } from '../../domain/failovers.ts';
import { nameAt } from '../../domain/naming.ts';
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
  const text =
    failovers.length === 0 ? `No failover of ${name} is recorded.` : table([header, ...failovers.map((each) => rowOf(name, each))]);
  printResult(output, { name, failovers }, text);
}

function rowOf(name: string, failover: Failover): readonly string[] {
  const { atMs, kind, from, to, cause } = failover;
  // The container that serves Jupyter is the leader, which is named NAME-0.
  const labelled = (text: string, { taskId }: JupyterHost): string => withContainerLabels(text, { [taskId]: nameAt(name, 0) });
  const placeOf = (host: JupyterHost): string => labelled(host.agent === null ? host.taskId : `${host.taskId} on ${host.agent}`, host);
  const time = new Date(atMs).toISOString().replace(/\.\d+/, '');
  return [time, kind, placeOf(from), placeOf(to), formatDowntime(failover), labelled(cause, from)];
}
