import { verifyCluster, type Verification } from '../../api/routes/diagnostics.ts';
import type { Options } from '../../targets/selection.ts';
import { findCluster, type Cluster } from '../../targets/find-target.ts';
import type { Output } from '../../util/output.ts';

const timeoutMs = 180_000;

export async function verify(options: Options, output: Output): Promise<number> {
  const result = await probe(await findCluster(options));
  output.out(`${output.json ? JSON.stringify(result) : linesOf(result).join('\n')}\n`);
  return result.ok ? 0 : 1;
}

async function probe(cluster: Cluster): Promise<Verification> {
  if (cluster.isLocal) return (await import('../../targets/local/access/verify.ts')).verifyLocal(cluster.name);
  if (cluster.servers !== undefined)
    return (await import('../../targets/servers/access/verify.ts')).verifyDeployed(cluster, cluster.servers, timeoutMs);
  return cluster.api.call(verifyCluster, undefined, { timeoutMs });
}

function linesOf({ conditions, notChecked, starved, warnings }: Verification): readonly string[] {
  return [
    ...conditions.flatMap(({ id, title, ok, probes, failed, tookMs }) => [
      `${ok ? '✓' : '✗'} ${id} ${title} (${probes} probes, ${tookMs} ms)`,
      ...failed.map((message) => `     ${message}`),
    ]),
    ...notChecked.map(({ id, what }) => `not checked (${id}): ${what}`),
    ...starved,
    ...warnings.map((warning) => `warning: ${warning}`),
  ];
}
