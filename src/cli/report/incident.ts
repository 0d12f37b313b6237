/** The latest incident in a report: a section for people, and the recording, which `inspect` opens from the report. */
import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import type { RecordingLine } from '#inspector/feed-format.ts';
import { getHistory, getIncidentRecording } from '../../api/routes/failovers.ts';
import { withContainerLabels } from '../../domain/containers/container-labels.ts';
import { UsageError } from '../../domain/errors.ts';
import type { Cluster } from '../../operations/target.ts';

export const reportHeading = 'Regent report of';
/** This section must be the last, because a recording extends to the end of its file. */
export const recordingTitle = 'recording of the latest incident';

/** Reads the latest incident's summary and recording. Both texts are empty if there was no incident. */
export async function readLatestIncident({ api }: Cluster): Promise<{ summary: string; recording: string }> {
  const { failovers, incidents = [] } = await api.call(getHistory, undefined);
  const incident = incidents.at(-1);
  if (incident === undefined) return { summary: '', recording: '' };
  const recording = incident.recordingBytes === 0 ? '' : await api.call(getIncidentRecording, { id: incident.id });
  const log = (recording.match(/^\{"type":"@inspector\.decision".*/gm) ?? [])
    .map((line) => JSON.parse(line) as RecordingLine)
    .flatMap((line) =>
      line.type === '@inspector.decision'
        ? `${new Date(line.atMs).toISOString()} ${withContainerLabels(line.sentence, line.displayNames ?? {})}`
        : [],
    );
  const entries = [incident, ...failovers.filter((failover) => failover.incident === incident.id)];
  return { summary: [...entries.map((entry) => JSON.stringify(entry)), ...log].join('\n'), recording };
}

/** Redacts each string by itself, so that the lines stay valid JSON. The daemon has already removed the values under secret keys. */
export function redactRecording(recording: string, redact: (text: string) => string): string {
  const literals = /"(?:[^"\\]|\\.)*"/g;
  const cleaned = new Map<string, string>();
  return recording.replace(literals, (literal) =>
    cleaned.getOrInsertComputed(literal, () => JSON.stringify(redact(JSON.parse(literal) as string))),
  );
}

/**
 * The offset of the recording in a report; 0 for any other file.
 *
 * @throws {UsageError} if the report has none
 */
export async function recordingStartIn(file: string): Promise<number> {
  const heading = await text(createReadStream(file, { start: 0, end: reportHeading.length - 1 })).catch(() => '');
  if (heading !== reportHeading) return 0;
  const marker = `\n===== ${recordingTitle} =====\n`;
  const index = (await readFile(file)).lastIndexOf(marker);
  if (index < 0) throw new UsageError(`the report "${file}" has no recording`, { next: 'Read it in a text editor.' });
  return index + marker.length;
}
