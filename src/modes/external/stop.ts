/** `down` for a cluster of `run`: its daemon saves the etcd keys, tears the framework down and exits. */
import { tearDown } from '../../api/routes/cluster.ts';
import { RegentError, UsageError, errorMessageOf } from '../../domain/errors.ts';
import { canTearDown, type ClusterStatus } from '../../domain/monitoring/status.ts';
import { phasesOf, warn, type Output } from '../../util/output.ts';
import { saveKeys } from '../../operations/etcd-operations.ts';
import { cannotStopDeployment } from '../../operations/misplaced.ts';
import type { Cluster, Stopped, StopRequest } from '../../operations/target.ts';

const stepDeadline = { timeoutMs: 180_000 };

const whyUnsubscribed = ({ mesosRefusal }: ClusterStatus): string =>
  mesosRefusal === undefined ? 'its daemon is not connected to Mesos' : `Mesos refuses its daemon: ${mesosRefusal}`;

export async function stopExternal({ name, api }: Cluster, { purge, force }: StopRequest, output: Output): Promise<Stopped> {
  const status = await api.status();
  if (status.host !== undefined) throw cannotStopDeployment(name);
  if (status.isLocal === true)
    throw new UsageError(`${name} is a local cluster, which cannot be stopped through the API`, {
      next: 'Run this command on its host, with --name.',
    });
  if (purge)
    throw new UsageError('--purge needs a local cluster: Regent does not own the storage or the infra etcd of this one', {
      next: `Run \`./regent down\`, then delete the share, the key file and the prefix /regent/${name}/ in the infra etcd.`,
    });
  if (!force && !canTearDown(status))
    throw new RegentError('REGENT_FRAMEWORK_LEFT', `cannot stop ${name}: ${whyUnsubscribed(status)}`, {
      next: 'Nothing was stopped. Run `./regent status`.',
    });

  const phase = phasesOf(output);
  const snapshot = await phase('final etcd snapshot', () => saveKeys(api, status)).catch((cause: unknown) => {
    const problem = `cannot save all etcd keys of ${name}: ${errorMessageOf(cause)}`;
    const next =
      'The cluster is still running. Fix the cause, or run `./regent down --force` and lose the changes since the newest snapshot.';
    if (!force) throw new RegentError('REGENT_KEYS_NOT_SAVED', problem, { next });
    warn(output, `${problem}. Changes since the newest snapshot are lost.`);
    return null;
  });
  const { warnings = [] } = await phase('daemon and its framework', () => api.call(tearDown, undefined, stepDeadline));
  for (const warning of warnings) warn(output, warning);
  const notes = ['Its files and tokens are kept; any daemon that starts or stands by launches it again.'];
  return { name, removed: true, kept: [], snapshot, notes };
}
