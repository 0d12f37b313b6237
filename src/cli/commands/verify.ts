import type { Verification } from '../../api/routes/diagnostics.ts';
import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import { exitOnInterrupt } from '../../util/interrupted.ts';
import { printResult, type Output } from '../../util/output.ts';

export async function verify(options: Options, output: Output): Promise<number> {
  exitOnInterrupt(output.err, 'A test kernel, and files named verify-* or .verify-* among the notebooks, may remain. You can remove them.');
  const result = await (await findCluster(options)).verify();
  printResult(output, result, linesOf(result).join('\n'));
  return result.ok ? 0 : 1;
}

function linesOf({ conditions, notChecked, storage, starved, warnings }: Verification): readonly string[] {
  return [
    ...conditions.flatMap(({ id, title, ok, probes, failed, tookMs }) => [
      `${ok ? '✓' : '✗'} ${id} ${title} (${probes} probes, ${tookMs} ms)`,
      ...failed.map((message) => `     ${message}`),
    ]),
    ...(storage === undefined ? [] : [`storage: ${storage}`]),
    ...notChecked.map(({ id, what }) => `not checked (${id}): ${what}`),
    ...starved,
    ...warnings.map((warning) => `warning: ${warning}`),
  ];
}
