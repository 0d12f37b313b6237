import type { Command } from 'commander';
import { settingSpecs } from '../../domain/settings.ts';
import type { Act } from './action.ts';
import { common, withCluster, withKernelTimeout } from './options.ts';

export function addApplyCommand(program: Command, act: Act): void {
  const command = program.command('apply').optionsGroup('Settings (an omitted one keeps its value):');
  for (const { flag, placeholder, help, allowed, commands } of settingSpecs)
    if (commands.includes('apply') && flag !== 'name') command.option(`--${flag} <${placeholder}>`, `${help}: ${allowed}`);
  command.option('--unset <SETTING[,SETTING]>', 'return these settings to their defaults', (value, before?: string) =>
    before === undefined ? value : `${before},${value}`,
  );
  common(withKernelTimeout(withCluster(command)))
    .description('change memory, CPUs, image, packages, egress, kernel placement or log level, one container at a time')
    .option('--dry-run', 'only show the plan')
    .option('--abort', 'roll back the rollout in progress')
    .addHelpText('after', '\nFor the size, use scale; other settings need down and up.')
    .addHelpText('after', '\nExample:\n  ./regent apply --mem 4G --dry-run')
    .action(act(async () => (await import('../commands/apply.ts')).apply));
}
