/** Writes and reads recordings: the ring, or a part of it, as JSON Lines. */
import { open } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { createGunzip, gzipSync } from 'node:zlib';
import type { Clock } from './clock.ts';
import { createFeed, headerOf, type Feed } from './feed.ts';
import { feedVersion, type KeyFrame, type RecordingHeader, type RecordingLine, type Seq } from './feed-format.ts';
import { fromVersion1 } from './format/version-1.ts';

export interface RecordedSpan {
  /** The sequence number of the initial frame. Default: the oldest available. */
  readonly fromSeq?: Seq;
  /** The last event. Default: the newest. If it equals `fromSeq`, the recording has only the frame. */
  readonly toSeq?: Seq;
}

/** Returns the lines, each ending in a newline; `null` if the span is not in the ring. */
export function recordingLines(
  feed: Feed,
  { fromSeq = feed.oldestSeq(), toSeq = feed.state.seq }: RecordedSpan = {},
): Iterable<string> | null {
  const frame = feed.frameAt(fromSeq);
  const texts = feed.textsAfter(fromSeq, toSeq);
  if (frame === null || texts === null || toSeq < fromSeq || toSeq > feed.state.seq) return null;
  return lines(feed, headerOf(feed, fromSeq, toSeq), frame, texts);
}

function* lines(feed: Feed, header: RecordingHeader, frame: KeyFrame, texts: Iterable<string>): Generator<string> {
  const line = (value: RecordingLine): string => `${JSON.stringify(value)}\n`;
  yield line(header);
  for (const definition of feed.definitions()) yield line({ type: 'definition', definition });
  yield line(frame);
  for (const text of texts) yield `${text}\n`;
}

/** The file name of a recording. */
export function recordingName(title: string, toSeq: Seq): string {
  return `${title.replaceAll(/[^\w.-]+/g, '-')}-${toSeq}.inspector.jsonl.gz`;
}

/** The whole ring as the gzipped content of a recording file. */
export function recordingOf(feed: Feed): Buffer {
  return gzipSync([...(recordingLines(feed) ?? [])].join(''));
}

/**
 * Loads a recording into a feed.
 *
 * @param onCut receives a warning if the file is truncated, and the intact part is then opened; without it, such a file is rejected
 * @param start the offset of the recording in the file, in bytes
 * @param convert updates what an earlier version of the recorded program wrote; it is called for every line, in order
 * @throws UnreadableRecording with the reason
 */
export async function openRecording(
  path: string,
  onCut?: (warning: string) => void,
  start = 0,
  convert = (line: RecordingLine): RecordingLine => line,
): Promise<Feed> {
  let header: RecordingHeader | undefined;
  let feed: Feed | undefined;
  const definitions: Parameters<Feed['define']>[0][] = [];
  let format: number = feedVersion;
  let lineNumber = 0;
  let text: Readable | undefined;
  try {
    text = await textOf(path, start);
    for await (const line of createInterface({ input: text, crlfDelay: Infinity })) {
      lineNumber += 1;
      if (line === '') continue;
      const entry = convert(format === 1 ? fromVersion1(entryOf(line)) : entryOf(line));
      if (header === undefined) {
        if (entry.type !== 'recording') throw new FormatError('the recording header is missing');
        format = entry.format;
        if (format !== 1 && format !== feedVersion)
          throw new FormatError(
            `its format is ${format}, this version reads 1 and ${feedVersion}`,
            'Open it with the version that wrote it.',
          );
        header = entry;
      } else if (entry.type === 'definition') {
        if (feed === undefined) definitions.push(entry.definition);
        else feed.define(entry.definition);
      } else if (entry.type === 'frame') {
        feed ??= begin(header, entry, definitions);
      } else if (entry.type !== 'recording') {
        if (feed === undefined) throw new FormatError('an event precedes the first state');
        if (!Number.isInteger(entry.seq) || entry.seq <= feed.state.seq || typeof entry.atMs !== 'number')
          throw new FormatError('the event is out of order');
        feed.replay(entry);
      }
    }
    if (feed === undefined) throw new FormatError(lineNumber === 0 ? 'it is empty' : 'it holds no state');
    return feed;
  } catch (error) {
    const isTruncated =
      (error as NodeJS.ErrnoException).code === 'Z_BUF_ERROR' || (error instanceof InvalidJsonError && text?.readableEnded === true);
    if (isTruncated && feed !== undefined && onCut !== undefined) {
      onCut(`${path} is truncated after line ${lineNumber}; showing the events before it.`);
      return feed;
    }
    throw new UnreadableRecording(
      `${path} cannot be opened: ${describeError(error, lineNumber)}`,
      error instanceof FormatError ? error.next : hintFor(error),
    );
  }
}

const defaultHint = 'Use a file exported from the inspector or recorded by a simulation.';

export class UnreadableRecording extends Error {
  /** The suggested next step for the user. */
  readonly next: string;

  constructor(message: string, next: string) {
    super(message);
    this.name = 'UnreadableRecording';
    this.next = next;
  }
}

/** An error in the file's content, as opposed to an I/O error. */
class FormatError extends Error {
  readonly next: string;

  constructor(message: string, next = defaultHint) {
    super(message);
    this.next = next;
  }
}

class InvalidJsonError extends FormatError {}

/** Opens the file as text. Compression is detected from the magic number, not the file name. */
async function textOf(path: string, start: number): Promise<Readable> {
  const file = await open(path);
  const { buffer, bytesRead } = await file.read(Buffer.alloc(2), 0, 2, start).catch(async (error: unknown) => {
    await file.close();
    throw error;
  });
  const input = file.createReadStream({ start });
  if (bytesRead < 2 || buffer.readUInt16BE() !== gzipMagic) return input;
  const text = input.pipe(createGunzip());
  // `pipe` does not forward errors, so a read error would otherwise leave the reader waiting.
  input.on('error', (error) => text.destroy(error));
  // Close the file if decompression fails or the reader stops early.
  text.once('close', () => input.destroy());
  return text;
}
const gzipMagic = 0x1f8b;

function entryOf(line: string): RecordingLine {
  let entry: unknown;
  try {
    entry = JSON.parse(line);
  } catch {
    // The parser's message is dropped, because it quotes the content of a file that may not be a recording.
    throw new InvalidJsonError('invalid JSON');
  }
  if (typeof entry !== 'object' || entry === null || !('type' in entry) || typeof entry.type !== 'string')
    throw new FormatError('not a recording entry');
  return entry as RecordingLine;
}

function describeError(error: unknown, line: number): string {
  const { code, message } = error as NodeJS.ErrnoException;
  switch (code) {
    case 'ENOENT':
      return 'there is no such file';
    case 'EISDIR':
      return 'it is a folder';
    case 'EACCES':
      return 'permission denied';
    case 'Z_BUF_ERROR':
      return `it is truncated after line ${line}`;
    default:
      // A TypeError means that an entry has a valid type but lacks a required field.
      return line === 0 ? message : `line ${line}: ${error instanceof TypeError ? 'a field is missing' : message}`;
  }
}

function hintFor(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' || code === 'EACCES' ? 'Check the path and its permissions.' : defaultHint;
}

function begin(
  { run, title, source, startedMs, seed }: RecordingHeader,
  frame: KeyFrame,
  definitions: readonly Parameters<Feed['define']>[0][],
): Feed {
  const clock: Clock = { now: () => frame.atMs, after: () => () => {} };
  const feed = createFeed({ clock, run, title, source, keep: Infinity, from: { frame, startedMs }, ...(seed !== undefined && { seed }) });
  for (const definition of definitions) feed.define(definition);
  return feed;
}
