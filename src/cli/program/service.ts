import type { Command } from 'commander';
import type { Act } from './action.ts';
import { common, withName } from './options.ts';

const actions = [
  ['install', 'start the cluster at boot and stop it cleanly at shutdown'],
  ['uninstall', 'remove the systemd unit; a running cluster keeps running'],
  ['status', 'show whether the cluster starts at boot; exit 1 if it does not'],
  ['start', 'start the cluster with its saved settings, as the unit does at boot'],
  ['stop', 'stop the cluster, as the unit does at shutdown'],
] as const;

export function addServiceCommand(program: Command, act: Act): void {
  const service = program
    .command('service')
    .description('start a local cluster at boot, with systemd')
    .addHelpText('after', '\nExample:\n  ./regent service install');
  for (const [action, description] of actions)
    common(withName(service.command(action)))
      .description(description)
      .addHelpText('after', `\nExample:\n  ./regent service ${action}`)
      .action(act(async () => (await import('../commands/service.ts'))[action]));
}
