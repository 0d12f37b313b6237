import { readFileSync } from 'node:fs';

const encodingsByMark: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' };

/**
 * Reads a file or a pipe as UTF-8, or as UTF-16 if it starts with that byte order mark. The mark of UTF-8 stays in the text.
 *
 * @returns `null` if it is larger than `maxBytes`
 * @throws {Error} if it cannot be read, or is not text
 */
export function readTextFile(path: string, maxBytes: number): string | null {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path, { buffer: Buffer.allocUnsafe(maxBytes) });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_INVALID_ARG_VALUE') return null;
    throw error;
  }
  const encoding = encodingsByMark[bytes.toString('hex', 0, 2)];
  const text = encoding === undefined ? bytes.toString() : new TextDecoder(encoding).decode(bytes);
  if (text.includes('\0')) throw new Error('not a text file in UTF-8, or in UTF-16 with a byte order mark');
  return text;
}
