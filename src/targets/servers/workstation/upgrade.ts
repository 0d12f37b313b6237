/** `upgrade` for servers: a deploy that may change only the version and the image. */
import { isDeepStrictEqual } from 'node:util';
import type { Plan } from '../plan/plan.ts';
import { UsageError } from '../../../domain/errors.ts';
import type { Options } from '../../selection.ts';
import type { Output } from '../../../util/output.ts';
import { planText, type UpgradePlan } from '../../operations/upgrade-plan.ts';
import { readClusterFile } from './cluster-file.ts';
import { converge } from './converge.ts';

export async function upgradeServers(path: string, options: Options, output: Output): Promise<void> {
  const dryRun = options['dryRun'] === true;
  let upgrade!: UpgradePlan;
  await converge(readClusterFile(path), options, output, {
    prefersLocalImage: true,
    approve(plan, steps) {
      upgrade = toUpgrade(plan, steps);
      if (!output.json) output.out(planText(upgrade));
      return !dryRun && upgrade.strategy !== 'none';
    },
  });
  if (output.json) output.out(`${JSON.stringify({ ...upgrade, dryRun })}\n`);
  else if (upgrade.strategy !== 'none')
    output.out(dryRun ? 'Dry run: nothing was changed.\n' : `The cluster ${upgrade.name} now runs Regent ${upgrade.to}.\n`);
}

function toUpgrade({ fleet: { record }, target, stages }: Plan, steps: readonly string[]): UpgradePlan {
  const { name, version, image, values } = target.deployment;
  const next = 'Run `./regent deploy FILE`, which also upgrades.';
  if (record?.state !== 'running' || record.settled === null) throw new UsageError(`the cluster ${name} is not deployed`, { next });
  const { deployment } = record.settled;
  if (stages.some(({ joining, departed }) => joining.length + departed.length > 0) || !isDeepStrictEqual(values, deployment.values))
    throw new UsageError('the file also changes hosts or settings', { next });
  const isCurrent = [deployment, record.deployment].every((each) => each.version === version && each.image.tag === image.tag);
  return {
    name,
    from: deployment.version,
    to: version,
    strategy: isCurrent ? 'none' : 'rolling',
    steps: isCurrent ? [] : steps,
    notes: [],
  };
}
