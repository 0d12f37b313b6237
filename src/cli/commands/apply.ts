import { unsupportedByDaemon } from '../../api/errors.ts';
import { abortRollout, applyChange } from '../../api/routes/rollout.ts';
import { differences } from '../../domain/changes.ts';
import { UsageError } from '../../domain/errors.ts';
import { deploymentRequest, type ChangeRequest } from '../../targets/operations/change-request.ts';
import type { Options } from '../../targets/selection.ts';
import { deployedRequest } from '../../targets/operations/deployed-request.ts';
import { findCluster, type Cluster } from '../../targets/find-target.ts';
import { sayWhenInterrupted } from '../../util/interrupted.ts';
import { kernelWaitOf } from '../../targets/operations/kernel-wait.ts';
import type { Output } from '../../util/output.ts';
import { describePlan, followRollout, rollOut } from '../../targets/operations/rollout.ts';

export async function apply(options: Options, output: Output): Promise<number> {
  const wait = kernelWaitOf(options);
  const cluster = await findCluster(options);
  if (options['abort'] === true) return abort(cluster, options, output);
  const { change, expected, execute } = await requestFor(cluster, options, output);
  const isDryRun = options['dryRun'] === true;
  const plan = await cluster.api.call(applyChange, { ...change, expected, dryRun: true });
  if (change.egress !== undefined && plan.to.egress === undefined) throw unsupportedByDaemon();
  const hasChanges = plan.rolloutId !== null || differences(plan.from, plan.to).length > 0;
  if (!output.json) output.out(`${[hasChanges ? 'Plan:' : 'Nothing to change.', ...describePlan(plan)].join('\n  ')}\n`);

  sayWhenInterrupted(output.err, 'A rollout that has started continues. Repeat the command, or roll back with `./regent apply --abort`.');
  const done = isDryRun ? plan : await execute((prepared) => rollOut(cluster.api, { ...prepared, ...wait }, output));
  for (const warning of done.warnings) if (!plan.warnings.includes(warning)) output.err(`regent: warning: ${warning}\n`);
  if (output.json) output.out(`${JSON.stringify({ name: cluster.name, isDryRun, ...done, warnings: plan.warnings })}\n`);
  else if (hasChanges) output.out(isDryRun ? 'Dry run: nothing was changed.\n' : 'Applied.\n');
  return 0;
}

async function requestFor(cluster: Cluster, options: Options, output: Output): Promise<ChangeRequest> {
  if (cluster.isLocal) return (await import('../../targets/local/access/change-request.ts')).localRequest(cluster, options, output);
  const { isLocal, host } = await cluster.api.status();
  if (isLocal === true)
    throw new UsageError('the images and saved settings of a local cluster are on its host', { next: 'Run apply there, with --name.' });
  if (host === undefined) return deploymentRequest(options);
  const deployed = options['config'] === undefined ? undefined : await cluster.servers?.refresh();
  return deployedRequest(options, deployed?.values, (message) => output.err(`regent: warning: ${message}\n`));
}

async function abort({ name, api }: Cluster, options: Options, output: Output): Promise<number> {
  if (
    ['dryRun', 'unset', 'cpus', 'mem', 'image', 'notebook', 'requirements', 'debianPackages', 'kernels', 'logLevel', 'egress'].some(
      (key) => options[key] !== undefined,
    )
  )
    throw new UsageError('--abort cannot be combined with a setting or --dry-run');
  const { rolloutId } = await api.call(abortRollout, undefined);
  const rollout = await followRollout(api, rolloutId, output);
  const isRolledBack = rollout.phase === 'rolledBack';
  const text = isRolledBack ? 'Rolled back.' : 'The rollout completed before it could be aborted.';
  output.out(`${output.json ? JSON.stringify({ name, rollout }) : text}\n`);
  return isRolledBack ? 0 : 1;
}
