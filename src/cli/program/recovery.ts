import type { Command } from 'commander';
import type { Act } from './action.ts';
import { addBackupCommands } from './backups.ts';
import { common, withCluster, withTimeout } from './options.ts';

export function addRecoveryCommands(program: Command, act: Act): void {
  program.commandsGroup('Back up and recover:');
  addBackupCommands(program, act);

  common(withTimeout(withCluster(program.command('snapshot')), '15m'))
    .description('save an etcd snapshot to the shared storage')
    .addHelpText('after', '\nExample:\n  ./regent snapshot')
    .action(act(async () => (await import('../commands/snapshot.ts')).snapshot));

  common(withTimeout(withCluster(program.command('recover')), '15m'))
    .description('recover etcd from a permanent quorum loss, or restore a snapshot')
    .option('--from <NAME-k>', 'member to force a new cluster from (default: the most up-to-date survivor)')
    .option('--snapshot <FILE>', 'snapshot to restore: a file name, "newest", or "former" (the last snapshot of the previous etcd cluster)')
    .option('--yes', 'confirm the recovery (default: dry run)')
    .addHelpText('after', '\nExample:\n  ./regent recover --snapshot newest --yes')
    .action(act(async () => (await import('../commands/recover.ts')).recover));
}
