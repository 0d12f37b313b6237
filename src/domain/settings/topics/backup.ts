import { locationForms, parseLocation } from '../../backup/backup-location.ts';
import { parseTimeOfDay } from '../../backup/time-of-day.ts';
import { setting, topic, type ValueKind } from '../spec.ts';
import { duration, matching, orWord, path, pathOrUrl, wholeNumber, withAliases } from '../values.ts';

const dayMs = 86_400_000;
const commands = ['up', 'run'] as const;
const effect = ['daemon'] as const;

const location: ValueKind<string> = {
  ...pathOrUrl(),
  allowed: locationForms,
  read: (text) => (text !== '' && (pathOrUrl().isPath?.(text) === true || parseLocation(text) !== null) ? text : null),
};

const interval = withAliases(orWord('off', duration(60_000, 366 * dayMs)), { hourly: '1h', daily: '1d', weekly: '1w' });

const timeOfDay: ValueKind<string> = {
  ...matching(/^\d\d:\d\d [\w/-]+$/, (text) => parseTimeOfDay(text) !== null),
  placeholder: 'TIME',
  allowed: 'a 24-hour time and UTC or a named time zone, such as "02:30 UTC" or "02:30 Europe/Berlin"',
};

const count = wholeNumber(1, 10_000);
// At least a day, so that `6m`, meant as months, is refused.
const age = duration(dayMs, 36_600 * dayMs);
const retention = orWord<'all', number | string>('all', {
  placeholder: 'N|DURATION',
  allowed: 'a count from 1 to 10000, or an age of at least a day, such as 30d',
  read: (text) => count.read(text) ?? age.read(text),
  schema: { anyOf: [count.schema, age.schema] },
});

export const backupSettings = topic('Backup:', [
  setting('backupRepository', location, { help: 'restic repository for backups', commands, effect }),
  setting('backupPasswordFile', path(), { help: "the repository's password (mode 0600)", commands, effect }),
  setting('backupCredentialsFile', path(), { help: 'S3 or SFTP credentials, as NAME=VALUE lines (mode 0600)', commands, effect }),
  setting('backupInterval', interval, { help: 'time between scheduled backups, at least a minute', fallback: '1d', commands, effect }),
  setting('backupTime', timeOfDay, { help: 'time of day from which backup-interval counts', commands, effect }),
  setting('backupKeep', retention, { help: 'scheduled backups to keep', fallback: 14, commands, effect }),
]);
