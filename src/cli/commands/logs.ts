import { readLog } from '../../api/routes/diagnostics.ts';
import { UsageError } from '../../domain/errors.ts';
import type { Options } from '../cluster-selection.ts';
import { printLocalLogs } from '../local-cluster/logs.ts';
import { findLocalNameOrCluster } from '../local-cluster/prefer-local.ts';
import type { Output } from '../output.ts';

export async function logs(part: string | undefined, options: Options, output: Output): Promise<number> {
  const follow = options['follow'] === true;
  const cluster = await findLocalNameOrCluster(options);
  if (typeof cluster === 'string') return printLocalLogs(cluster, part, follow, output);
  if (part !== undefined && part !== 'daemon')
    throw new UsageError(`the API provides only the daemon's log, not that of "${part}"`, {
      next: 'Read the log of any other service on the host that runs it.',
    });
  await cluster.api.stream(readLog, follow ? { follow, lines: 20 } : {}, ({ line }) => output.out(`${line}\n`));
  return 0;
}
