/** Snapshots of the etcd in the containers. */
import { defineEvent, defineFailure } from './define.ts';

export const snapshotEvents = {
  'snapshot.failed': defineFailure('warning', 'etcd snapshot failed'),
  'snapshot.restored': defineEvent('info', { file: 'string' }, (f) => `restored the etcd snapshot ${f.file}`),
  'snapshot.restore_failed': defineEvent(
    'error',
    { file: 'string', reason: 'string' },
    (f) => `cannot restore the etcd snapshot ${f.file}: ${f.reason}`,
  ),
  'snapshot.skipped': defineFailure('warning', 'an etcd snapshot was not restored'),
  'snapshot.seeded': defineEvent(
    'info',
    { file: 'string', takenAt: 'string', ageMs: 'number' },
    (f) => `etcd was restored from the snapshot of ${f.takenAt} (${describeAge(f.ageMs / 1_000)} old)`,
  ),
};

export function describeAge(seconds: number): string {
  if (seconds < 120) return `${Math.round(seconds)} s`;
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`;
}
