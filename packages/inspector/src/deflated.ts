/** Compresses old events. They are rarely read and very repetitive, so deflate reduces them to about a tenth. */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { Texts } from './feed.ts';

/** The fastest level, because compression blocks the program: a few milliseconds for 1,000 events. */
const level = 1;

/** Each text is JSON without newlines, so a newline can separate them. */
export function deflated(texts: readonly string[]): Texts {
  if (texts.length === 0) return () => [];
  // The copy releases zlib's output buffer, which is much larger than a short result.
  const packed = new Uint8Array(deflateRawSync(texts.join('\n'), { level }));
  return () => inflateRawSync(packed).toString('utf8').split('\n');
}
