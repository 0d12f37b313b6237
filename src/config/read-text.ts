/** Reads a configuration file, pipe or device as text, up to the size limit. */
import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { getSystemErrorMessage } from 'node:util';
import { UsageError } from '../domain/errors.ts';
import { excerpt } from '../domain/settings/messages.ts';
import { configLimits } from './limits.ts';

const maxBytes = configLimits.fileKib * 1024;
const pollMs = 10;
/**
 * Matches a key followed by a no-break space (from a web page) or a full-width colon (from an East Asian keyboard). YAML accepts neither.
 */
const pastedSeparator = /^([a-z-]+)(?::[\u00A0\u3000]|\uFF1A)/gm;

/** Caches streams by path: a stream can be read only once, but a command reads its configuration several times. */
const streams = new Map<string, Buffer>();

/**
 * @returns the text, and the directory that its relative paths start from: the working directory for a stream
 * @throws {UsageError}
 */
export function readConfigText(file: string): { readonly text: string; readonly directory: string } {
  const path = resolve(file);
  let bytes: Buffer;
  try {
    bytes = streams.get(path) ?? readBytes(path);
  } catch (error) {
    const { errno } = error as NodeJS.ErrnoException;
    if (errno === undefined) throw error;
    throw new UsageError(`--config: cannot read "${excerpt(file)}": ${getSystemErrorMessage(errno)}`, {
      next: 'Give the path of a YAML file.',
    });
  }
  if (bytes.length > maxBytes)
    throw new UsageError(`${file} exceeds the size limit of ${configLimits.fileKib} KiB`, {
      next: 'Check that --config names the right file.',
    });
  const text = new TextDecoder(encodingOf(bytes)).decode(bytes).replace(/\r\n?/g, '\n').replace(pastedSeparator, '$1: ');
  if (text.includes('\0')) throw new UsageError(`${file} is not a text file in UTF-8 or UTF-16`, { next: 'Save it as UTF-8.' });
  return { text, directory: streams.has(path) ? process.cwd() : dirname(path) };
}

/** Reads at most one byte more than the limit. */
function readBytes(path: string): Buffer {
  // A blocking open of a named pipe would wait forever for a writer.
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(descriptor);
    const writerDeadline = performance.now() + (stats.isFIFO() ? configLimits.pipeWriterMs : 0);
    const buffer = Buffer.alloc(maxBytes + 1);
    let length = 0;
    while (length < buffer.length) {
      const count = readAvailable(descriptor, buffer.subarray(length));
      if (count === 0 && (length > 0 || performance.now() >= writerDeadline)) break;
      if (count === null || count === 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pollMs);
      else length += count;
    }
    const bytes = buffer.subarray(0, length);
    if (!stats.isFile() || /^\/(dev\/stdin$|(dev|proc\/\w+)\/fd\/)/.test(path)) streams.set(path, bytes);
    return bytes;
  } finally {
    closeSync(descriptor);
  }
}

/** A non-blocking read. `null` if the writer has no data yet; it may be asking for a passphrase. */
function readAvailable(descriptor: number, into: Buffer): number | null {
  try {
    return readSync(descriptor, into);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return null;
    throw error;
  }
}

/** A YAML file starts with a byte order mark or an ASCII character (YAML 1.2, section 5.2). */
function encodingOf([first, second]: Buffer): string {
  if (first === 0 || (first === 0xfe && second === 0xff)) return 'utf-16be';
  return second === 0 || (first === 0xff && second === 0xfe) ? 'utf-16le' : 'utf-8';
}
