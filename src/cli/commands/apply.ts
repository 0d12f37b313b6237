import { abortRollout, applyChange } from '../../api/routes/rollout.ts';
import { differences } from '../../domain/changes/changes.ts';
import { UsageError } from '../../domain/errors.ts';
import type { Options } from '../../config/options.ts';
import { findCluster } from '../../modes/find-target.ts';
import type { Cluster } from '../../operations/target.ts';
import { exitOnInterrupt } from '../../util/interrupted.ts';
import { kernelWaitOf } from '../../operations/kernel-wait.ts';
import { warn, printResult, type Output } from '../../util/output.ts';
import { describePlan, followRollout, limitRolloutWait, rollOut } from '../../operations/rollout.ts';
import { flagsWhere } from '../../domain/settings/effects.ts';
import { givenFlag } from '../../operations/change-request.ts';

type ApplyOptions = Options & { readonly abort?: boolean; readonly dryRun?: boolean };

export async function apply(options: ApplyOptions, output: Output): Promise<number> {
  const wait = kernelWaitOf(options);
  const cluster = await findCluster(options);
  if (options.abort === true) return abort(cluster, options, output);
  const { change, expected, hostChanges = [], execute } = await cluster.changeRequest(options, output);
  const isDryRun = options.dryRun === true;
  const plan = await cluster.api.call(applyChange, { ...change, expected, dryRun: true });
  const hasChanges = plan.rolloutId !== null || differences(plan.from, plan.to).length > 0 || hostChanges.length > 0;
  if (!output.json) output.out(`${[hasChanges ? 'Plan:' : 'Nothing to change.', ...hostChanges, ...describePlan(plan)].join('\n  ')}\n`);

  exitOnInterrupt(output.err, 'A change that has started continues. Repeat the command, or abort a rollout with `./regent apply --abort`.');
  const done = isDryRun ? plan : await execute((prepared) => rollOut(cluster.api, { ...prepared, ...wait }, output));
  for (const warning of done.warnings) if (!plan.warnings.includes(warning)) warn(output, warning);
  if (output.json) output.out(`${JSON.stringify({ name: cluster.name, isDryRun, ...done, hostChanges, warnings: plan.warnings })}\n`);
  else if (hasChanges) output.out(isDryRun ? 'Dry run: nothing was changed.\n' : 'Applied.\n');
  return 0;
}

async function abort({ name, api }: Cluster, options: ApplyOptions, output: Output): Promise<number> {
  const settings = flagsWhere(({ flag, commands }) => commands.includes('up') && flag !== 'name');
  if (givenFlag(options, ['dry-run', 'unset', ...settings]) !== undefined)
    throw new UsageError('--abort cannot be combined with a setting or --dry-run');
  const { rolloutId } = await api.call(abortRollout, undefined);
  await limitRolloutWait(api, kernelWaitOf(options));
  const rollout = await followRollout(api, rolloutId, output);
  const isRolledBack = rollout.phase === 'rolledBack';
  const text = isRolledBack ? 'Rolled back.' : 'The rollout completed before it could be aborted.';
  printResult(output, { name, rollout }, text);
  return isRolledBack ? 0 : 1;
}
