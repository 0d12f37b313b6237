/** `upgrade` for servers: a deploy that may change only the version and the image. */
import { isDeepStrictEqual } from 'node:util';
import type { Plan } from '../plan/plan.ts';
import { UsageError } from '../../../domain/errors.ts';
import type { Options } from '../../../config/options.ts';
import type { Output } from '../../../util/output.ts';
import { announceTerminals, type UpgradePlan, type ApproveUpgrade } from '../../../operations/upgrade-plan.ts';
import { readClusterFile } from './cluster-file.ts';
import { converge } from './converge.ts';
import { egressModeAdvice } from '../plan/egress-mode.ts';

export async function upgradeServers(path: string, options: Options, output: Output, approve: ApproveUpgrade): Promise<UpgradePlan> {
  let upgrade!: UpgradePlan;
  const deployed = await converge(readClusterFile(path), options, output, {
    prefersLocalImage: true,
    approve(plan, steps) {
      upgrade = announceTerminals(toUpgrade(plan, steps), output);
      return approve(upgrade) && upgrade.strategy !== 'none';
    },
  });
  const notes = deployed?.session.report.notes ?? [];
  if (!output.json) for (const note of notes) output.out(`${note}\n`);
  return { ...upgrade, notes: [...upgrade.notes, ...notes] };
}

export function toUpgrade({ fleet: { record }, target, stages, move }: Plan, steps: readonly string[]): UpgradePlan {
  const { name, version, image, values } = target.deployment;
  const next = 'Run `./regent deploy FILE`, which also upgrades.';
  const restarts = move !== null || record?.move !== undefined;
  if (record?.settled == null || (record.state !== 'running' && !restarts))
    throw new UsageError(`the cluster ${name} is not deployed`, { next });
  const { deployment } = record.settled;
  // The new store needs a size, and the earlier release does not know the key.
  const expected = { ...deployment.values, ...(restarts && 'storage-size' in values && { 'storage-size': values['storage-size'] }) };
  if (stages.some(({ joining, departed }) => joining.length + departed.length > 0) || !isDeepStrictEqual(values, expected))
    throw new UsageError('the file also changes hosts or settings', { next });
  const isCurrent = !restarts && [deployment, record.deployment].every((each) => each.version === version && each.image.tag === image.tag);
  return {
    name,
    from: deployment.version,
    to: version,
    strategy: isCurrent ? 'none' : restarts ? 'restart' : 'rolling',
    steps: isCurrent ? [] : steps,
    notes: isCurrent ? [] : egressModeAdvice(target.deployment),
  };
}
