import { version } from '../../util/installation.ts';
import { table, type Output } from '../../util/output.ts';
import type { Options } from '../../config/options.ts';
import type { Finding } from '../../host/checks/result.ts';
import { examine } from '../../modes/examine.ts';

/** Exits with 1 if a check fails. Warnings do not count. */
export async function doctor(options: Options, output: Output): Promise<number> {
  const checks = await examine(options, output);
  const errors = checks.filter(({ status }) => status === 'error').length;
  if (output.json) output.out(`${JSON.stringify({ ok: errors === 0, version, checks })}\n`);
  else {
    const shown = checks.filter(({ status }) => status !== 'ok' || !output.quiet);
    if (shown.length > 0) output.out(`${findingsTable(shown)}\n\n`);
    output.out(`${errors || 'No'} error${errors === 1 ? '' : 's'}.\n`);
  }
  return errors === 0 ? 0 : 1;
}

export const findingsTable = (checks: readonly Finding[]): string =>
  table(checks.flatMap((check) => [[check.status, check.id, check.message], ...(check.status === 'ok' ? [] : [['', '', check.fix]])]));
