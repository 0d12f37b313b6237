/** Converts the lines of a format 1 recording. Format 2 renamed things and added optional fields, so nothing is lost. */
import { isRecord } from '../is-record.ts';
import type { RecordingLine } from './recording.ts';

const renamedTypes = new Map<unknown, string>([
  ['@regent.program', '@inspector.program'],
  ['@regent.left', '@inspector.left'],
  ['@regent.decision', '@inspector.decision'],
  ['@regent.control', '@inspector.control'],
  ['@regent.cluster', '@inspector.facts'],
]);

/**
 * The events and contexts of the recorded program are left unchanged.
 *
 * @throws {TypeError} if a frame lacks a required field
 */
export function fromVersion1(line: object): RecordingLine {
  const { cluster, ...converted } = line as Record<string, unknown>;
  const { type, sentence, program, programs, decisions } = converted;
  converted['type'] = renamedTypes.get(type) ?? type;
  if (type === '@regent.program') converted['program'] = convertProgram(program);
  // Format 1 marked an injected fault only by this prefix.
  if (type === '@regent.decision' && String(sentence).startsWith('fault: ')) converted['isFault'] = true;
  if (type === 'frame') {
    converted['facts'] = cluster ?? null;
    converted['programs'] = (programs as readonly unknown[]).map(convertProgram);
    converted['decisions'] = (decisions as readonly object[]).map(fromVersion1);
  }
  return converted as unknown as RecordingLine;
}

function convertProgram(program: unknown): unknown {
  return isRecord(program) && program['kind'] === 'regent' ? { ...program, kind: 'native' } : program;
}
