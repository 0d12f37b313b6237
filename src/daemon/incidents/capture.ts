/** Copies one incident from the feed into chunks, a little at a time, and keeps them within the size limit. */
import type { Feed } from '#inspector/feed.ts';
import type { Seq } from '#inspector/feed-format.ts';
import { recordingLines } from '#inspector/recording.ts';
import { incidentLimits } from '../../domain/monitoring/incidents.ts';
import { chunkOf, chunksIn, chunksWithin } from './chunks.ts';

const maxBytes = incidentLimits.recordingBytes;
/** A standstill with more polling than this, which takes about two minutes, is left out. */
const maxIdleEvents = 2_500;

export class Capture {
  readonly #feed: Feed;
  #chunks: Buffer[] = [];
  /** The last event in the chunks. */
  #seq: Seq | null = null;

  constructor(feed: Feed) {
    this.#feed = feed;
  }

  get bytes(): Buffer | null {
    return this.#chunks.length === 0 ? null : Buffer.concat(this.#chunks);
  }

  /** Puts what earlier daemons recorded first. */
  continueFrom(stored: Buffer): void {
    this.#chunks = [...chunksWithin(chunksIn(stored), maxBytes / 2), ...this.#chunks];
  }

  /** Adds the events after `fromSeq` up to `toSeq`. If the recording grows too large, it loses its middle. */
  async extend(fromSeq: Seq, toSeq: Seq): Promise<void> {
    const last = this.#seq;
    if (last !== null && toSeq <= last) return;
    const canContinue = last !== null && fromSeq - last <= maxIdleEvents && this.#feed.goesOnFrom(last);
    const texts = canContinue ? this.#feed.textsAfter(last, toSeq) : null;
    const next = texts === null ? null : await chunkOf(Iterator.from(texts).map((text) => `${text}\n`));
    if (next === null || !this.#add(next)) await this.#startPart(Math.max(fromSeq, last ?? 0), toSeq);
    this.#seq = toSeq;
  }

  async #startPart(fromSeq: Seq, toSeq: Seq): Promise<void> {
    // If the part alone is too large, its later half is tried, down to its last moment.
    for (let count = toSeq - Math.max(fromSeq, this.#feed.oldestSeq()); count >= 0; count = count === 0 ? -1 : Math.floor(count / 2)) {
      const lines = recordingLines(this.#feed, { fromSeq: toSeq - count, toSeq });
      if (lines === null) return;
      const part = await chunkOf(lines);
      if (this.#add(part)) return;
      this.#chunks = chunksWithin(this.#chunks, maxBytes / 2);
      if (this.#add(part)) return;
    }
  }

  #add(chunk: Buffer): boolean {
    const fits = this.#chunks.reduce((sum, { length }) => sum + length, chunk.length) <= maxBytes;
    if (fits) this.#chunks.push(chunk);
    return fits;
  }
}
