import type { Plan } from '../../modes/servers/plan/plan.ts';
import { UsageError } from '../../domain/errors.ts';
import type { Options } from '../../config/options.ts';
import { confirm } from '../confirm.ts';
import { readClusterFile } from '../../modes/servers/workstation/cluster-file.ts';
import { converge } from '../../modes/servers/workstation/converge.ts';
import { fileArgument } from '../file-argument.ts';
import { planText, printDeployed } from '../../modes/servers/workstation/report.ts';
import { printResult, type Output } from '../../util/output.ts';
import { provideNeeds } from '../../host/needs/needs.ts';

type DeployOptions = Options & { readonly dryRun?: boolean; readonly yes?: boolean };

export async function deploy(options: DeployOptions, output: Output, args: readonly string[]): Promise<number> {
  const file = readClusterFile(fileArgument(args, options));
  const { name } = file.settings;
  const dryRun = options.dryRun === true;

  const approve = async ({ stages }: Plan, steps: readonly string[]): Promise<boolean> => {
    if (!output.json) output.out(planText(name, steps));
    if (dryRun) {
      printResult(output, { name, dryRun, steps }, 'Dry run: nothing was changed.');
      return false;
    }
    if (options.yes === true || steps.length === 0) return true;
    if (process.stdin.isTTY && !output.json) return confirm('Continue?');
    const leaving = stages.flatMap((stage) => stage.leaving.map(({ ssh }) => ssh));
    if (leaving.length > 0)
      throw new UsageError(`the plan removes or replaces ${leaving.join(', ')}`, { next: 'Confirm that with --yes.' });
    return true;
  };

  await provideNeeds({ page: true }, output);
  const deployed = await converge(file, options, output, { approve });
  if (deployed !== null) printDeployed(deployed, output);
  else if (!dryRun) output.out('Nothing was changed.\n');
  return deployed !== null || dryRun ? 0 : 1;
}
