import { readLog } from '../../api/routes/diagnostics.ts';
import { UsageError } from '../../domain/errors.ts';
import type { Options } from '../../targets/selection.ts';
import { printLocalLogs } from '../../targets/local/access/logs.ts';
import { findLocalNameOrCluster } from '../../targets/local/access/prefer-local.ts';
import type { Output } from '../../util/output.ts';

export async function logs(part: string | undefined, options: Options, output: Output): Promise<number> {
  const follow = options['follow'] === true;
  const lines = lineCount(options['lines']) ?? (follow ? 20 : undefined);
  const cluster = await findLocalNameOrCluster(options);
  if (typeof cluster === 'string') return printLocalLogs(cluster, part, { follow, lines }, output);
  if (cluster.servers !== undefined)
    return (await import('../../targets/servers/access/logs.ts')).printDeployedLogs(
      cluster.servers,
      part,
      { follow, lines: lines ?? 1_000 },
      output,
    );
  if (part !== undefined && part !== 'daemon')
    throw new UsageError(`the API provides only the daemon's log, not that of "${part}"`, {
      next: 'Read the log of any other service on the host that runs it.',
    });
  await cluster.api.stream(readLog, { follow, ...(lines !== undefined && { lines }) }, ({ line }) => output.out(`${line}\n`));
  return 0;
}

function lineCount(text: unknown): number | undefined {
  if (typeof text !== 'string') return undefined;
  if (/^\d{1,6}$/.test(text)) return Number(text);
  throw new UsageError(`--lines: "${text}" is not allowed`, { next: 'Give a whole number from 0 to 999999.' });
}
