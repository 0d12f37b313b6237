/** `down` for any cluster. A local one is stopped by down.ts, any other through its daemon. */
import { tearDown as tearDownRoute } from '../../api/routes/cluster.ts';
import { RegentError, UsageError, wordsOf } from '../../domain/errors.ts';
import { isSubscribed } from '../../domain/status.ts';
import type { Options } from '../../targets/selection.ts';
import { saveKeys } from '../../targets/operations/etcd-operations.ts';
import { cannotStopDeployment, findClusterToStop } from '../../targets/local/access/prefer-local.ts';
import { phasesOf, type Output } from '../../util/output.ts';

const stepDeadline = { timeoutMs: 180_000 };

export async function tearDown(options: Options, output: Output): Promise<number> {
  const cluster = await findClusterToStop(options, (message) => output.err(`regent: ${message}\n`));
  if (typeof cluster === 'string') return (await import('./down.ts')).down({ ...options, name: cluster }, output);
  const { name, api } = cluster;
  const force = options['force'] === true;
  const status = await api.status();
  if (status.host !== undefined) throw cannotStopDeployment(name);
  if (status.isLocal === true)
    throw new UsageError(`${name} is a local cluster, which cannot be stopped through the API`, {
      next: 'Run this command on its host, with --name.',
    });
  if (options['purge'] === true)
    throw new UsageError('--purge needs a local cluster: Regent does not own the storage or the infra etcd of this one', {
      next: `Run \`./regent down\`, then delete the share, the key file and the prefix /regent/${name}/ in the infra etcd.`,
    });
  if (!force && !isSubscribed(status.state) && !status.state.startsWith('paused.'))
    throw new RegentError('REGENT_FRAMEWORK_LEFT', `cannot stop ${name}: its daemon is not connected to Mesos`, {
      next: 'Nothing was stopped. Run `./regent status`.',
    });

  const phase = phasesOf(output);
  const snapshot = await phase('final etcd snapshot', () => saveKeys(api, status)).catch((cause: unknown) => {
    const problem = `cannot save all etcd keys of ${name}: ${wordsOf(cause)}`;
    const next =
      'The cluster is still running. Fix the cause, or run `./regent down --force` and lose the changes since the newest snapshot.';
    if (!force) throw new RegentError('REGENT_KEYS_NOT_SAVED', problem, { next });
    output.err(`regent: warning: ${problem}. Changes since the newest snapshot are lost.\n`);
    return null;
  });
  await phase('daemon and its framework', () => api.call(tearDownRoute, undefined, stepDeadline));
  if (output.json) output.out(`${JSON.stringify({ name, removed: true, kept: [], snapshot })}\n`);
  else {
    output.out(`The cluster ${name} is down. Its files and tokens are kept; any daemon that starts or stands by launches it again.\n`);
    if (snapshot !== null) output.out(`Its etcd keys are saved in the snapshot ${snapshot.file}.\n`);
  }
  return 0;
}
