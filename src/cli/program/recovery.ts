import { Argument, type Command } from 'commander';
import type { Act } from './action.ts';
import { common, withCluster, withTimeout, withSettings } from './options.ts';

function withRepository(command: Command): Command {
  return command
    .option('--repository <LOCATION>', 'restic repository: a folder, sftp:… or s3:… (default: backup-repository)')
    .option('--password-file <FILE>', 'its password (default: RESTIC_PASSWORD_FILE or RESTIC_PASSWORD)')
    .option('--credentials-file <FILE>', 'S3 or SFTP credentials, as NAME=VALUE lines (default: the AWS_… variables)');
}

export function addRecoveryCommands(program: Command, act: Act): void {
  program.commandsGroup('Back up and recover:');
  common(withCluster(withRepository(program.command('backup'))))
    .description('back up files, etcd keys, settings and secrets, or list or remove backups')
    .addArgument(new Argument('[action]', 'what to do').choices(['create', 'list', 'remove']).default('create'))
    .argument('[id]', 'the backup to remove')
    .addHelpText('after', '\nExample:\n  ./regent backup --repository /mnt/backups/regent --password-file /root/backup-password')
    .action(act(async () => (await import('../commands/backup.ts')).backup));

  const restore = withRepository(program.command('restore'))
    .description("rebuild a cluster from a backup; its name and settings default to the backup's")
    .argument('[backup]', 'a backup id, or "latest" (default: the latest, if only one cluster matches)')
    .option('--from <NAME>', 'the cluster whose backup to restore under --name')
    .option('--skip-share-test', 'for servers: do not test the file system that storage names')
    .option('--share <DIR>', 'for `run`: restore into this mounted, empty share, and start nothing')
    .option('--config-dir <DIR>', 'for `run`: write regent.yaml, the key file and other named files here');
  common(withSettings(restore, 'up'))
    .addHelpText('after', '\nExample:\n  ./regent restore --repository /mnt/backups/regent --password-file /root/backup-password')
    .action(act(async () => (await import('../commands/restore.ts')).restore));

  common(withCluster(program.command('versions')))
    .description('list, compare, restore or purge earlier versions of files, and deleted files')
    .argument('[action]', 'list (the default), diff, restore or purge')
    .argument('[path]', 'a file or folder in /shared/notebooks; a folder lists what was deleted in it')
    .argument('[id]', 'a version (default for diff: the newest that differs; restore: the deleted file; purge: all)')
    .option('--against <ID>', 'diff: compare with this version (default: the current file)')
    .option('--to <PATH>', 'restore: use this new name')
    .option('--yes', 'purge: do not ask')
    .addHelpText('after', '\nExample:\n  ./regent versions list analysis.ipynb')
    .action(act(async () => (await import('../commands/versions.ts')).versions));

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
