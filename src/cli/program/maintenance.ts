import type { Command } from 'commander';
import { movingKernels, type Act } from './action.ts';
import { common, withCluster, withKernelTimeout, withTimeout, appendToList, optionsOf } from './options.ts';
import { settingSpecs } from '../../domain/settings.ts';
import { describeEffect } from '../../domain/settings/effects.ts';

const alsoStopsWaiting = '; also stop waiting for the other steps after this long, while the operation continues';

export function addMaintenanceCommands(program: Command, act: Act): void {
  program.commandsGroup('Maintain:');
  const apply = program.command('apply');
  // It also takes the other options of `up`, to answer with the commands that change them.
  for (const spec of settingSpecs.filter(({ flag, commands }) => commands.includes('up') && flag !== 'name'))
    for (const option of optionsOf(spec, ` [${describeEffect(spec)}]`))
      apply.optionsGroup(spec.heading).addOption(option.hideHelp(!spec.commands.includes('apply')));
  apply.optionsGroup('Options:').option('--unset <SETTING[,SETTING]>', 'return these settings to their defaults', appendToList);
  common(withKernelTimeout(withCluster(apply)))
    .description('change settings while the cluster keeps serving; an omitted setting keeps its value')
    .option('--dry-run', 'only show the plan')
    .option('--abort', 'roll back the rollout in progress')
    .addHelpText('after', '\nFor the size, use scale; for the layout, such as --listen or --agents, apply prints the commands.')
    .addHelpText('after', '\nExample:\n  ./regent apply --mem 4G --dry-run')
    .action(movingKernels(act)(async () => (await import('../commands/apply.ts')).apply));

  common(withCluster(program.command('config')))
    .description('show every effective setting with its origin, without secrets')
    .addHelpText('after', '\nExample:\n  ./regent config --json')
    .action(act(async () => (await import('../commands/config.ts')).config));

  common(withKernelTimeout(withCluster(program.command('upgrade'))))
    .description("move a running cluster to this command's version of Regent")
    .option('--dry-run', 'show the plan and change nothing')
    .addHelpText('after', '\nExample:\n  git pull && ./regent upgrade')
    .action(movingKernels(act)(async () => (await import('../commands/upgrade.ts')).upgrade));

  common(withKernelTimeout(withCluster(program.command('scale')), alsoStopsWaiting))
    .description('change the number of containers while Jupyter keeps serving')
    .argument('<containers>', '3 to 9; an even size tolerates no more failures than the odd size below it')
    .addHelpText('after', '\nExample:\n  ./regent scale 5')
    .action(movingKernels(act)(async () => (await import('../commands/scale.ts')).scale));

  common(withCluster(program.command('pause')))
    .description('suspend automatic repair and failover; containers keep running')
    .addHelpText('after', '\nExample:\n  ./regent pause')
    .action(act(async () => (await import('../commands/pause.ts')).pause));

  common(withCluster(program.command('resume')))
    .description('resume automatic repair and failover')
    .addHelpText('after', '\nExample:\n  ./regent resume')
    .action(act(async () => (await import('../commands/resume.ts')).resume));

  common(withTimeout(withCluster(program.command('switchover')), '2m'))
    .description('move the etcd leader and Jupyter to another container; kernels keep running')
    .argument('[container]', 'hostname or task id of the new leader (default: any healthy follower)')
    .addHelpText('after', '\nExample:\n  ./regent switchover regent-1')
    .action(act(async () => (await import('../commands/switchover.ts')).switchover));

  common(withKernelTimeout(withCluster(program.command('drain')), alsoStopsWaiting))
    .description('move all containers off a Mesos agent, one at a time')
    .argument('<agent>', 'agent hostname, such as agent1')
    .addHelpText('after', '\nExample:\n  ./regent drain agent1')
    .action(movingKernels(act)(async () => (await import('../commands/drain.ts')).drain));

  common(withCluster(program.command('undrain')))
    .description('allow containers on a drained agent again')
    .argument('<agent>', 'agent hostname, such as agent1')
    .addHelpText('after', '\nExample:\n  ./regent undrain agent1')
    .action(act(async () => (await import('../commands/undrain.ts')).undrain));

  common(withKernelTimeout(withCluster(program.command('rebalance')), alsoStopsWaiting))
    .description('spread containers across agents now (otherwise tried once a minute)')
    .addHelpText('after', '\nExample:\n  ./regent rebalance')
    .action(movingKernels(act)(async () => (await import('../commands/rebalance.ts')).rebalance));

  common(withCluster(program.command('rotate')))
    .description('rotate all SSH keys, the tokens or the login key, without downtime')
    .option('--token', 'replace the tokens of Jupyter and the inspector instead, and log everyone out')
    .option('--login-key', 'replace the key of accounts and sessions instead, and log everyone out')
    .addHelpText('after', '\nExample:\n  ./regent rotate && ./regent verify')
    .action(act(async () => (await import('../commands/rotate.ts')).rotate));

  common(withCluster(program.command('credentials')))
    .description("issue a client certificate for the API's TLS listener")
    .argument('[file]', 'the file to create')
    .option('--user <NAME>', "identifies the holder in the daemon's log", 'operator')
    .option('--days <N>', 'validity, from 1 to 3650 days', '365')
    .option('--revoke-all', 'revoke every certificate issued so far')
    .addHelpText('after', '\nExample:\n  ./regent credentials --config regent.yaml operator.pem')
    .action(act(async () => (await import('../commands/credentials.ts')).credentials));

  common(program.command('image'))
    .description('show the node image and its build date')
    .option('--renew', "rebuild it with Debian's updates; `upgrade` then rolls it out")
    .option('--config <FILE>', "build the image with this cluster file's packages, for servers that cannot build it")
    .addHelpText('after', '\nExample:\n  ./regent image --renew && ./regent upgrade')
    .action(act(async () => (await import('../commands/image.ts')).image));
}
