import type { Backup, BackupResult, BackupStatus } from '../../domain/backup/backups.ts';
import { route, streamRoute } from '../route.ts';
import * as s from '../schema.ts';

const backupFields = {
  id: s.string(),
  cluster: s.string(),
  clusterId: s.string('Distinguishes clusters that have the same name'),
  atMs: s.number('When the backup started'),
  bytes: s.integer('Before deduplication and compression'),
  isScheduled: s.optional(s.boolean('Only scheduled backups expire')),
};
const backup = s.object<Backup>(backupFields);

export const backupStatus = s.object<BackupStatus>({
  repository: s.nullable(s.string()),
  intervalMs: s.nullable(s.number()),
  nextAtMs: s.nullable(s.number()),
  isRunning: s.boolean(),
  lastSuccess: s.nullable(backup),
  lastFailure: s.nullable(s.object({ atMs: s.number(), code: s.string(), message: s.string() })),
});

const repository = s.object({
  location: s.string("A folder on the daemon's host, or an sftp: or s3: location"),
  password: s.string(),
  variables: s.described(s.record(s.string()), 'As in backup-credentials-file'),
});

export const createBackup = streamRoute({
  id: 'createBackup',
  method: 'POST',
  path: '/v1/backups',
  summary: 'Take a backup, after any that is running. Disconnecting cancels it',
  request: s.object({ repository: s.optional(s.described(repository, 'Only on the socket. Default: the configured repository')) }),
  line: s.object({
    bytes: s.integer('Read so far'),
    backup: s.optional(s.object<BackupResult>({ ...backupFields, warnings: s.array(s.string()) })),
  }),
});

export const listBackups = route({
  id: 'listBackups',
  method: 'GET',
  path: '/v1/backups',
  summary: 'List the complete backups in the configured repository, newest first',
  response: s.object({ backups: s.array(backup) }),
});

export const removeBackup = route({
  id: 'removeBackup',
  method: 'POST',
  path: '/v1/backups/remove',
  summary: "Delete one of this cluster's backups from the configured repository",
  request: s.object({ id: s.string() }),
  response: s.object({ removed: backup }),
});
