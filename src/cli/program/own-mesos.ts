import type { Command } from 'commander';
import type { Act } from './action.ts';
import { common, withName, withSettings } from './options.ts';

export function addOwnMesosCommands(program: Command, act: Act): void {
  program.commandsGroup('Use your own Mesos:');
  const rig = program.command('rig').description('manage local networking, storage and the image for your own Mesos');
  common(withSettings(rig.command('up'), 'rig'))
    .description('create the local infrastructure and print the command for each Mesos agent')
    .addHelpText('after', '\nExample:\n  ./regent rig up --mesos http://10.50.0.1:5050')
    .action(act(async () => (await import('../commands/rig.ts')).rigUp));
  common(withName(rig.command('down')))
    .description('stop the local infrastructure and everything in it; keep the data')
    .option('--purge', 'also delete all data, settings and logs, except in your own folders; asks first on a terminal')
    .option('--yes', 'do not ask before --purge')
    .option('--force', 'stop even if the etcd keys cannot be saved, or the framework cannot be removed from your own Mesos')
    .addHelpText('after', '\nExample:\n  ./regent rig down --purge')
    .action(act(async () => (await import('../commands/rig.ts')).rigDown));

  withSettings(program.command('run'), 'run')
    .description('run the daemon in the foreground against existing Mesos, Calico and storage')
    .addHelpText('after', '\nExample:\n  ./regent run --config regent.yaml')
    .action(act(async () => (await import('../commands/run.ts')).run));

  withSettings(program.command('gateway'), 'gateway')
    .description("run the gateway in the foreground, with the daemon's settings")
    .addHelpText('after', '\nExample:\n  ./regent gateway --config regent.yaml')
    .action(act(async () => (await import('../commands/gateway.ts')).gateway));
}
