/**
 * A stored recording is a sequence of chunks: Brotli-compressed lines of a recording, each preceded by its length in four bytes. A chunk
 * either starts with a header, definitions and a frame, or continues the one before it. Every prefix of the sequence is therefore valid.
 */
import { setImmediate as yieldToEvents } from 'node:timers/promises';
import { promisify } from 'node:util';
import { brotliCompress, brotliDecompress, constants } from 'node:zlib';
import type { RecordingLine } from '#inspector/feed-format.ts';
import { createNameConverter } from '../../inspector/former-names.ts';

const lengthBytes = 4;
/** After this many lines, other work of the daemon gets its turn. */
const linesPerTurn = 250;
/** A window of 1 MiB spans the repetitions of a failover, and higher qualities take several times as long. */
const params = { [constants.BROTLI_PARAM_QUALITY]: 4, [constants.BROTLI_PARAM_LGWIN]: 20 };

/** Compresses in the thread pool. Each line must end in a newline. */
export async function chunkOf(lines: Iterable<string>): Promise<Buffer> {
  const taken: string[] = [];
  for (const line of lines) if (taken.push(line) % linesPerTurn === 0) await yieldToEvents();
  const packed = await promisify(brotliCompress)(taken.join(''), { params });
  const length = Buffer.alloc(lengthBytes);
  length.writeUInt32BE(packed.length);
  return Buffer.concat([length, packed]);
}

export function chunksIn(stored: Buffer): Buffer[] {
  const chunks: Buffer[] = [];
  for (let start = 0; start < stored.length;) {
    const end = start + lengthBytes + stored.readUInt32BE(start);
    chunks.push(stored.subarray(start, end));
    start = end;
  }
  return chunks;
}

/** The longest prefix that fits. */
export function chunksWithin(chunks: readonly Buffer[], maxBytes: number): Buffer[] {
  let bytes = 0;
  return chunks.filter(({ length }) => (bytes += length) <= maxBytes);
}

/** The content is authenticated, so it needs no validation. */
export async function* linesIn(stored: Buffer): AsyncGenerator<RecordingLine> {
  const convert = createNameConverter();
  for (const chunk of chunksIn(stored)) {
    const lines = (await promisify(brotliDecompress)(chunk.subarray(lengthBytes))).toString().split('\n').slice(0, -1);
    for (const [index, line] of lines.entries()) {
      if (index % linesPerTurn === 0) await yieldToEvents();
      yield convert(JSON.parse(line) as RecordingLine);
    }
  }
}
