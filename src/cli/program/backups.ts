import { Argument, type Command } from 'commander';
import type { Act } from './action.ts';
import { common, withCluster, withSettings } from './options.ts';

function withRepository(command: Command): Command {
  return command
    .option('--repository <LOCATION>', 'restic repository: a folder, sftp:… or s3:… (default: backup-repository)')
    .option('--password-file <FILE>', 'its password (default: RESTIC_PASSWORD_FILE or RESTIC_PASSWORD)')
    .option('--credentials-file <FILE>', 'S3 or SFTP credentials, as NAME=VALUE lines (default: the AWS_… variables)');
}

export function addBackupCommands(program: Command, act: Act): void {
  common(withCluster(withRepository(program.command('backup'))))
    .description('back up files, etcd keys, settings and secrets, or list the backups')
    .addArgument(new Argument('[action]', 'what to do').choices(['create', 'list']).default('create'))
    .addHelpText('after', '\nExample:\n  ./regent backup --repository /mnt/backups/regent --password-file /root/backup-password')
    .action(act(async () => (await import('../commands/backup.ts')).backup));

  const restore = withRepository(program.command('restore'))
    .description("rebuild a cluster from a backup; its name and settings default to the backup's")
    .argument('[backup]', 'a backup id, or "latest" (default: the latest, if only one cluster matches)')
    .option('--from <NAME>', 'the cluster whose backup to restore under --name')
    .option('--share <DIR>', 'for `run`: restore into this mounted, empty share, and start nothing')
    .option('--config-dir <DIR>', 'for `run`: write regent.yaml, the key file and other named files here');
  common(withSettings(restore, 'up'))
    .addHelpText('after', '\nExample:\n  ./regent restore --repository /mnt/backups/regent --password-file /root/backup-password')
    .action(act(async () => (await import('../commands/restore.ts')).restore));
}
