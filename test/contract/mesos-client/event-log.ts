/** Records what a listener receives, and lets a test wait for an entry. */
import { within } from '../../support/deadline.ts';

export class EventLog<Entry extends { readonly type: string }> {
  readonly entries: Entry[] = [];
  readonly #waiting = new Set<{ readonly matches: (entry: Entry) => boolean; readonly resolve: (entry: Entry) => void }>();

  readonly listener = (entry: Entry): void => {
    this.entries.push(entry);
    for (const waiting of this.#waiting) {
      if (!waiting.matches(entry)) continue;
      this.#waiting.delete(waiting);
      waiting.resolve(entry);
    }
  };

  /** Resolves with the first matching entry, including one that has already arrived. */
  waitFor<T extends Entry['type']>(
    type: T,
    matches: (entry: Extract<Entry, { type: T }>) => boolean = () => true,
  ): Promise<Extract<Entry, { type: T }>> {
    const fits = (entry: Entry): boolean => entry.type === type && matches(entry as Extract<Entry, { type: T }>);
    const existing = this.entries.find(fits);
    if (existing !== undefined) return Promise.resolve(existing as Extract<Entry, { type: T }>);
    const next = new Promise<Extract<Entry, { type: T }>>((resolve) =>
      this.#waiting.add({ matches: fits, resolve: (entry) => resolve(entry as Extract<Entry, { type: T }>) }),
    );
    return within(`"${type}" arrives, after ${this.entries.map((entry) => entry.type).join(', ')}`, next, 60_000);
  }
}
