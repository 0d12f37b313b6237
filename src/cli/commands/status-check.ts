/** `status --check`: exits with 1 if users cannot work. */
import { encodeError } from '../../api/errors.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import type { Readiness } from '../../domain/monitoring/readiness.ts';
import type { Options } from '../../config/options.ts';
import { findTarget } from '../../modes/find-target.ts';
import type { Output } from '../../util/output.ts';

type StatusCheckOptions = Options & { readonly watch?: boolean };

const reasonsByCode: Readonly<Record<string, string>> = { REGENT_NOT_UP: 'cluster_stopped', REGENT_NO_DAEMON: 'daemon_unreachable' };

export async function statusCheck(options: StatusCheckOptions, output: Output): Promise<number> {
  if (options.watch === true) throw new UsageError('--check cannot be combined with --watch');
  let readiness: Readiness;
  try {
    readiness = await (await findTarget(options)).readiness();
  } catch (error) {
    if (!output.json || !(error instanceof RegentError) || !(error.code in reasonsByCode)) throw error;
    const result = { ready: false, reason: reasonsByCode[error.code], message: error.message };
    output.out(`${JSON.stringify({ ...result, ...encodeError(error) })}\n`);
    return 1;
  }
  if (output.json) output.out(`${JSON.stringify(readiness)}\n`);
  else if (!readiness.ready) output.out(`not ready: ${readiness.message}. Run \`./regent status\` for details.\n`);
  else if (!output.quiet) output.out('ready\n');
  return readiness.ready ? 0 : 1;
}
