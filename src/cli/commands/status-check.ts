/** `status --check`: exits with 1 if users cannot work. */
import { probeGateway } from '../../adapters/readiness.ts';
import { encodeError } from '../../api/errors.ts';
import { getReadiness } from '../../api/routes/monitoring.ts';
import { RegentError, UsageError } from '../../domain/errors.ts';
import { readinessTimeoutMs, type Readiness } from '../../domain/readiness.ts';
import { readSettings } from '../../domain/settings.ts';
import { readCluster } from '../../targets/local/access/cluster-files.ts';
import { selectCluster, type Options } from '../../targets/selection.ts';
import { findCluster } from '../../targets/find-target.ts';
import type { Output } from '../../util/output.ts';
import { sourcesOf } from '../../config/sources.ts';

const reasonsByCode: Readonly<Record<string, string>> = { REGENT_NOT_UP: 'cluster_stopped', REGENT_NO_DAEMON: 'daemon_unreachable' };

export async function statusCheck(options: Options, output: Output): Promise<number> {
  if (options['watch'] === true) throw new UsageError('--check cannot be combined with --watch');
  let readiness: Readiness;
  try {
    readiness = await findReadiness(options);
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

async function findReadiness(options: Options): Promise<Readiness> {
  const selection = selectCluster(options, process.env);
  if (selection.kind === 'deployed') return (await import('../../targets/servers/access/readiness.ts')).deployedReadiness(selection);
  return askDaemon(options).catch((error: unknown) => {
    // Users can work without a daemon, and with one of an earlier release.
    const lacksDaemon = error instanceof RegentError && ['REGENT_NO_DAEMON', 'REGENT_OLDER_CONTAINERS'].includes(error.code);
    const gateway = lacksDaemon ? configuredGateway(options) : null;
    if (gateway === null) throw error;
    return probeGateway(gateway);
  });
}

async function askDaemon(options: Options): Promise<Readiness> {
  const { api } = await findCluster(options);
  return api.call(getReadiness, undefined, { timeoutMs: readinessTimeoutMs + 4_000 });
}

/** `null` if only the daemon knows the gateway's address. */
function configuredGateway(options: Options): Parameters<typeof probeGateway>[0] | null {
  const selection = selectCluster(options, process.env);
  if (selection.kind === 'local') {
    const { settings } = readCluster(selection.name);
    return { listen: settings['listen'] ?? '', tlsCert: settings['tls-cert'] };
  }
  const { config } = options;
  return selection.kind === 'socket' && config !== undefined ? readSettings(sourcesOf({ config }, process.env)) : null;
}
