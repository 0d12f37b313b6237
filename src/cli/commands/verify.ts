import { verifyCluster, type Verification } from '../../api/routes/diagnostics.ts';
import type { Options } from '../cluster-selection.ts';
import { findCluster } from '../find-cluster.ts';
import type { Output } from '../output.ts';

const timeoutMs = 180_000;

export async function verify(options: Options, output: Output): Promise<number> {
  const { name, isLocal, api } = await findCluster(options);
  const result = isLocal
    ? await (await import('../local-cluster/verify.ts')).verifyLocal(name)
    : await api.call(verifyCluster, undefined, { timeoutMs });
  output.out(`${output.json ? JSON.stringify(result) : linesOf(result).join('\n')}\n`);
  return result.ok ? 0 : 1;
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
