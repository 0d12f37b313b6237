import type { Command } from 'commander';
import { movingKernels, type Act } from './action.ts';
import { common } from './options.ts';

function withFile(command: Command): Command {
  return command.argument('[file]', 'the cluster file, which lists the servers').option('--config <FILE>', 'the same as the argument');
}

export function addServerCommands(program: Command, act: Act): void {
  program.commandsGroup('Run on several servers:');
  common(program.command('init'))
    .description('write a commented cluster file for deploy')
    .argument('[file]', 'the file to create (default: cluster.yaml)')
    .addHelpText('after', '\nExample:\n  ./regent init')
    .action(act(async () => (await import('../commands/init.ts')).init));

  common(withFile(program.command('deploy')))
    .description("install or change a cluster on servers over SSH, and print Jupyter's URL")
    .option('--dry-run', 'check the hosts and show the plan')
    .option('--yes', 'do not ask; without a terminal, needed to remove a host')
    .option('--force', 'restart services even while other hosts are unhealthy')
    .option('--skip-share-test', 'do not test the file system that storage names')
    .option(
      '--timeout <DURATION>',
      'how long a step may wait without progress (default: 5m), and for work before ending it (default: no limit)',
    )
    .addHelpText('after', '\nExample:\n  ./regent deploy cluster.yaml')
    .action(movingKernels(act)(async () => (await import('../commands/deploy.ts')).deploy));

  common(withFile(program.command('undeploy')))
    .description('remove a cluster from its servers; keep the data')
    .option('--purge', 'also delete all data')
    .option('--yes', 'do not ask; without a terminal, needed for --purge')
    .option('--force', 'skip unreachable hosts, and continue if the etcd keys cannot be saved')
    .addHelpText('after', '\nExample:\n  ./regent undeploy cluster.yaml')
    .action(act(async () => (await import('../commands/undeploy.ts')).undeploy));
}
