import { Argument, type Command } from 'commander';
import type { Act } from './action.ts';
import { common, withCluster, withSettings, withName } from './options.ts';

const serviceActions = [
  ['install', 'start the cluster at boot and stop it cleanly at shutdown'],
  ['uninstall', 'remove the systemd unit; a running cluster keeps running'],
  ['status', 'show whether the cluster starts at boot; exit 1 if it does not'],
  ['start', 'start the cluster with its saved settings, as the unit does at boot'],
  ['stop', 'stop the cluster, as the unit does at shutdown'],
] as const;

export function addLifecycleCommands(program: Command, act: Act): void {
  program.commandsGroup('Start, use and stop:');
  common(withSettings(program.command('up'), 'up'))
    .description('start a local cluster and wait until it serves Jupyter')
    .addHelpText('after', '\nExample:\n  ./regent up --nodes 3 --listen 127.0.0.1:8888')
    .action(act(async () => (await import('../commands/up.ts')).up));

  common(withCluster(program.command('status')))
    .description('show health, URL, leader, containers and recent events')
    .option('--check', 'only check whether users can work; exit with 1 if not')
    .option('--verbose', 'also show raw state paths, task ids and election timing')
    .option('--watch', 'refresh on every change until interrupted')
    .addHelpText('after', '\nExample:\n  ./regent status --json')
    .action(act(async () => (await import('../commands/status.ts')).status));

  common(withCluster(program.command('token')))
    .description("print Jupyter's token")
    .option('--url', 'print the login URL, which contains the token')
    .addHelpText('after', '\nExample:\n  ./regent token --url')
    .action(act(async () => (await import('../commands/token.ts')).token));

  common(withCluster(program.command('users')))
    .description('manage the users of a cluster with logins')
    .addArgument(new Argument('[action]', 'what to do').choices(['list', 'add', 'set-role', 'reset', 'remove', 'forget-gateway']))
    .argument('[name]', 'a name or an email')
    .argument('[role]', 'the same as --role')
    .option('--role <ROLE>', 'add, set-role: editor or viewer')
    .option('--expires <DURATION>', "add, reset: the link's lifetime (default: 3d)")
    .option('--local', 'add: exempt a user of single sign-on from its rules')
    .addHelpText('after', '\nExample:\n  ./regent users add alice --role editor')
    .action(act(async () => (await import('../commands/users.ts')).users));

  withCluster(program.command('ssh'))
    .description('open a shell or run a command in a container, as the user regent')
    .argument('<container>', 'NAME-k, such as regent-0')
    .argument('[command...]', 'command to run (default: a shell)')
    .option('--root', 'log in as root')
    .option('--stdio', "connect standard input and output to the container's SSH port, for a ProxyCommand")
    .passThroughOptions()
    .addHelpText('after', '\nExample:\n  ./regent ssh --root regent-1 -- etcdctl member list')
    .action(act(async () => (await import('../commands/ssh.ts')).ssh));

  withCluster(program.command('cp'))
    .description('copy files and folders into or out of the cluster')
    .argument('<paths...>', 'sources, then the target; :PATH or NAME-k:PATH is in the cluster, relative to the notebook folder')
    .option('--quiet', 'do not print progress')
    .addHelpText('after', '\nExamples:\n  ./regent cp data.csv :\n  ./regent cp :results .')
    .action(act(async () => (await import('../commands/cp.ts')).cp));

  withCluster(program.command('ssh-config'))
    .description('print an OpenSSH configuration for ssh, scp, rsync and editors')
    .option('--renew <DIR>', 'only renew the certificate in this folder; the configuration runs this')
    .addHelpText('after', '\nExample:\n  ./regent ssh-config >> ~/.ssh/config')
    .action(act(async () => (await import('../commands/ssh-config.ts')).sshConfig));

  common(withCluster(program.command('down')))
    .description('stop the cluster; keep its data, settings and logs')
    .option('--purge', 'also delete all data, settings and logs, except in your own folders; asks first on a terminal')
    .option('--yes', 'do not ask before --purge')
    .option('--force', 'stop even if the etcd keys cannot be saved, or the framework cannot be removed from your own Mesos')
    .addHelpText('after', '\nExample:\n  ./regent down --purge')
    .action(act(async () => (await import('../commands/down.ts')).down));

  const service = program
    .command('service')
    .description('start a local cluster at boot, with systemd')
    .addHelpText('after', '\nExample:\n  ./regent service install');
  for (const [action, description] of serviceActions)
    common(withName(service.command(action)))
      .description(description)
      .addHelpText('after', `\nExample:\n  ./regent service ${action}`)
      .action(act(async () => (await import('../commands/service.ts'))[action]));
}
