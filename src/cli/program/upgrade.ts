import type { Command } from 'commander';
import type { Act } from './action.ts';
import { common, withCluster, withKernelTimeout } from './options.ts';

export function addUpgradeCommand(program: Command, act: Act): void {
  common(withKernelTimeout(withCluster(program.command('upgrade'))))
    .description("move a running cluster to this command's version of Regent")
    .option('--dry-run', 'show the plan and change nothing')
    .addHelpText('after', '\nExample:\n  git pull && ./regent upgrade')
    .action(act(async () => (await import('../commands/upgrade.ts')).upgrade));
}
