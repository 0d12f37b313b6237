import { UsageError } from '../../domain/errors.ts';
import type { Options } from '../../config/options.ts';
import type { Output } from '../../util/output.ts';
import { targetForLogs } from '../../modes/find-target.ts';
import { integerOption } from '../integer-option.ts';
import { outputOf } from '../named-output.ts';

type LogsOptions = Options & { readonly follow?: boolean; readonly lines?: string };

export async function logs(options: LogsOptions, _: Output, [part]: readonly string[]): Promise<number> {
  const { follow = false } = options;
  const lines = lineCount(options.lines) ?? (follow ? 20 : undefined);
  // Logs are printed as they were written, so their hints are not rewritten.
  return (await targetForLogs(options)).logs({ part, follow, lines }, outputOf(options));
}

function lineCount(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d{1,6}$/.test(text)) return integerOption('lines', text, 0, 999_999);
  throw new UsageError(`--lines: "${text}" is not allowed`, { next: 'Give a whole number from 0 to 999999.' });
}
