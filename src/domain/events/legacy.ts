/**
 * The recordings of 0.1.0 have events as text only. Their wording is frozen, so the events that explain an outage can be converted when a
 * recording is read.
 */
import { createEvent, type RegentEvent } from './catalog.ts';

const conversions: readonly (readonly [RegExp, (first: string, second: string) => RegentEvent])[] = [
  [/^(\S+) is lost: (.*)/s, (taskId, reason) => createEvent('container.lost', { taskId, cause: 'failure', reason })],
  [/^(\S+) is the only member of etcd now, .* revision (\d+):/, (taskId, revision) => createEvent('quorum.forced', { taskId, revision })],
  [
    /^(\S+) is the only member of etcd now, .* revision (\d+),/,
    (taskId, revision) => createEvent('quorum.recovered', { taskId, revision }),
  ],
  [/^no member of etcd (?:went on alone: (.*)|goes on alone in time:)/, (reason) => createEvent('quorum.recovery_failed', { reason })],
  [/^no snapshot of etcd could be taken(?:: (.*))?/, (reason) => createEvent('snapshot.failed', { reason })],
  [/^the snapshot (\S+) could not be restored(?:: (.*))?/, (file, reason) => createEvent('snapshot.restore_failed', { file, reason })],
  [/^etcd has the keys of the snapshot (\S+) again/, (file) => createEvent('snapshot.restored', { file })],
];

/** Adds code, severity and fields to the message of an earlier daemon. Any other message becomes a `daemon.note`. */
export function fromLegacySentence(sentence: string): RegentEvent {
  for (const [pattern, convert] of conversions) {
    const match = pattern.exec(sentence);
    // Only the messages about timeouts have no reason.
    if (match !== null) return { ...convert(match[1] ?? 'timed out', match[2] ?? 'timed out'), sentence };
  }
  return createEvent('daemon.note', { text: sentence });
}
