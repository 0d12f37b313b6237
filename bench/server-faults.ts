/** Times faults on test hosts, until the user can work again. */
import { setTimeout as delay } from 'node:timers/promises';
import type { ClusterStatus } from '../src/domain/monitoring/status.ts';
import { until } from '../test/support/deadline.ts';
import { containerProcesses, killAll } from '../test/servers/hosts/site/container-processes.ts';
import type { DeployedCluster } from '../test/servers/hosts/site/deployed-cluster.ts';
import type { JupyterClient } from '../test/servers/hosts/site/jupyter-client.ts';
import { arrangeWorstHost } from '../test/servers/hosts/site/worst-host.ts';

/** The time that standby daemons and Jupyters need to load. */
export const settleMs = 10_000;

/** Resolves to the time at which a save has succeeded and a cell has then run in a new kernel. */
async function usableAtMs(client: JupyterClient): Promise<number> {
  await until(
    'a save succeeds',
    () =>
      client.save('bench.txt', 'saved').then(
        () => true,
        () => false,
      ),
    120_000,
    20,
  );
  await until('a cell runs', async () => (await client.runCell('print(6 * 7)').catch(String)) === '42\n', 120_000, 20);
  return performance.now();
}

/** Resolves to the milliseconds until Jupyter is usable, and until etcd has three voters. The host has then booted again. */
export async function cutWorstHost(cluster: DeployedCluster, client: JupyterClient): Promise<{ usable: number; voters: number }> {
  await arrangeWorstHost(cluster);
  await delay(settleMs);
  const worst = await arrangeWorstHost(cluster);
  await client.save('bench.txt', 'before the cut');
  const cutAtMs = performance.now();
  await cluster.site.cut(worst);
  const [usableAt, votersAt] = await Promise.all([usableAtMs(client), cluster.healthy().then(() => performance.now())]);
  const [usable, voters] = [usableAt - cutAtMs, votersAt - cutAtMs];
  process.stderr.write(`  cut ${worst.name}: usable after ${Math.round(usable)} ms, three voters after ${Math.round(voters)} ms\n`);
  await worst.host.boot();
  return { usable, voters };
}

/** Resolves to the milliseconds until Jupyter is usable. The leader has then been replaced. */
export async function killLeader(client: JupyterClient, healthy: () => Promise<ClusterStatus>): Promise<number> {
  await delay(settleMs);
  const { containers, leader } = await healthy();
  const pids = containerProcesses(containers.find(({ taskId }) => taskId === leader));
  const killedAtMs = performance.now();
  killAll(pids);
  const tookMs = (await usableAtMs(client)) - killedAtMs;
  process.stderr.write(`  killed ${leader}: usable after ${Math.round(tookMs)} ms\n`);
  await until('the leader is replaced', async () => (await healthy()).containers.every(({ taskId }) => taskId !== leader), 60_000, 500);
  return tookMs;
}
