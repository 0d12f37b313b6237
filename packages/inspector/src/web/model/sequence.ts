/**
 * Builds the rows of the sequence diagram incrementally. Consecutive identical messages merge into one row, idle time is collapsed, and
 * messages that the receiver ignored are omitted.
 */
import type { ControlEvent, DecisionEvent, MessageEvent, Seq, SessionId } from '../../feed-format.ts';
import type { Entry, Store, Track } from './store.ts';

/** A longer pause gets an idle row. */
const idleMs = 1_500;
/** How many rows are searched for a message that turns out to have been ignored. */
const lookBack = 100;
/** The most messages in a repeating round, and how many earlier rounds are searched for a match. */
const maxRoundLength = 8;
const roundsBack = 4;
/** More lifelines would make the diagram unreadable, so further actors share one. */
export const mostLines = 14;
/** The name of that shared lifeline, which also takes log entries without an actor. */
export const others = '…';
export const outside = 'outside';
/** Separates an actor's name from its program's label. */
export const ofProgram = ' · ';

const collator = new Intl.Collator('en', { numeric: true });

export type Row =
  | {
      readonly kind: 'message';
      readonly position: number;
      readonly event: MessageEvent;
      readonly from: string;
      readonly to: string;
      readonly isBad: boolean;
      readonly count: number;
    }
  | {
      readonly kind: 'said';
      readonly position: number;
      readonly event: DecisionEvent | ControlEvent;
      readonly from: string;
      readonly isBad: boolean;
    }
  | { readonly kind: 'idle'; readonly position: number; readonly forMs: number; readonly isBusy: boolean }
  | { readonly kind: 'gap'; readonly position: number; readonly count: number };

export class Sequence {
  readonly rows: Row[] = [];
  /** The lifelines in display order: outside, root actors, other actors. */
  readonly lines: string[] = [];
  readonly #store: Store;
  readonly #isWanted: (entry: Entry) => boolean;
  readonly #inner: boolean;
  /** For each actor name, the first program that used it. */
  readonly #owners = new Map<string, string>();
  readonly #roots = new Set<string>();
  #next: number;
  #lastMs: number | null = null;

  constructor(store: Store, isWanted: (entry: Entry) => boolean, inner: boolean) {
    this.#store = store;
    this.#isWanted = isWanted;
    this.#inner = inner;
    this.#next = store.entries.first;
  }

  /** Processes the store's new entries. Returns whether the number of rows changed. */
  read(): boolean {
    const { entries } = this.#store;
    const before = this.rows.length;
    for (let position = Math.max(this.#next, entries.first); position < entries.end; position += 1) {
      const entry = entries.at(position);
      if (entry !== undefined && this.#isWanted(entry)) this.#take(entry, position);
    }
    this.#next = entries.end;
    // Remove stale rows in large batches, because each splice shifts all rows.
    const stale = this.rows.findIndex(({ position }) => position >= entries.first);
    if (stale > 2_000) this.rows.splice(0, stale);
    return this.rows.length !== before;
  }

  /** The index of the last row at or before a position; -1 if there is none. */
  indexAt(position: number): number {
    let low = 0;
    let high = this.rows.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.rows[middle] as Row).position <= position) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  #take(entry: Entry, position: number): void {
    switch (entry.type) {
      case 'gap':
        if (entry.count > 0) this.rows.push({ kind: 'gap', position, count: entry.count });
        break;
      case '@xstate.event': {
        const isBad = this.#store.isFailure(entry);
        if (!this.#inner && !isBad && this.#isInner(entry)) return;
        const from = entry.sourceId === undefined ? outside : this.#lineOf(entry.sourceId);
        const to = this.#lineOf(entry.sessionId);
        this.#idle(entry.atMs, position);
        const last = this.rows.at(-1);
        if (last?.kind === 'message' && last.from === from && last.to === to && last.event.event.type === entry.event.type) {
          this.rows[this.rows.length - 1] = { ...last, position, event: entry, count: last.count + 1, isBad: last.isBad || isBad };
          break;
        }
        if (from === outside) this.#line(outside);
        this.rows.push({ kind: 'message', position, event: entry, from, to, isBad, count: 1 });
        break;
      }
      case '@xstate.snapshot':
        if (!this.#inner && entry.causeSeq !== undefined && entry.taken?.length === 0 && entry.changes.length === 0)
          this.#leaveOut(entry.causeSeq);
        break;
      case '@inspector.decision':
      case '@inspector.control':
        this.#idle(entry.atMs, position);
        this.rows.push({
          kind: 'said',
          position,
          event: entry,
          from: entry.sessionId === undefined ? others : this.#lineOf(entry.sessionId),
          isBad: this.#store.isFailure(entry),
        });
        break;
      default:
    }
  }

  /** Removes a message that its receiver ignored, such as a redundant resend. A failure stays visible. */
  #leaveOut(seq: Seq): void {
    for (let index = this.rows.length - 1; index >= Math.max(0, this.rows.length - lookBack); index -= 1) {
      const row = this.rows[index];
      if (row?.kind !== 'message' || row.event.seq !== seq) continue;
      if (row.isBad) return;
      if (row.count > 1) this.rows[index] = { ...row, count: row.count - 1 };
      else this.rows.splice(index, 1);
      return;
    }
  }

  #idle(atMs: number, position: number): void {
    const forMs = this.#lastMs === null ? 0 : atMs - this.#lastMs;
    this.#lastMs = atMs;
    if (forMs <= idleMs) return;
    this.#fold();
    const last = this.rows.at(-1);
    // The messages between two pauses were removed, so merge the pauses.
    if (last?.kind === 'idle') this.rows[this.rows.length - 1] = { ...last, position, forMs: last.forMs + forMs };
    else this.rows.push({ kind: 'idle', position, forMs, isBusy: false });
  }

  /** Collapses a round of messages that repeats between pauses, such as polling. Only the latest round stays, with the summed counts. */
  #fold(): void {
    const { rows } = this;
    const begin = rows.findLastIndex(({ kind }) => kind === 'idle') + 1;
    const round = roundOf(rows, begin, rows.length);
    if (round === null) return;
    for (let end = begin - 1, looked = 0; end > 0 && looked < roundsBack; looked += 1) {
      const from = rows.findLastIndex(({ kind }, index) => kind === 'idle' && index < end) + 1;
      const before = roundOf(rows, from, end);
      if (before === null || from === 0) return;
      if (before === round) {
        for (const [index, row] of rows.slice(from, end).entries()) {
          const again = rows[begin + index];
          if (row.kind === 'message' && again?.kind === 'message') rows[begin + index] = { ...again, count: again.count + row.count };
        }
        const [pause, next] = [rows[from - 1], rows[end]];
        if (pause?.kind === 'idle' && next?.kind === 'idle')
          rows.splice(from - 1, end - from + 2, { ...next, forMs: pause.forMs + next.forMs, isBusy: true });
        return;
      }
      end = from - 1;
    }
  }

  /**
   * Whether a message is internal: starts, stops, timers, forwarded log entries, and traffic between an effect and its parent. Every
   * machine has these, so they are hidden by default.
   */
  #isInner({ sourceId, sessionId, event: { type } }: MessageEvent): boolean {
    if (sourceId === sessionId || type === 'xstate.init' || type === 'xstate.stop' || type === 'decision') return true;
    const target = this.#store.tracks.get(sessionId);
    if (target !== undefined && target.parent === sourceId && target.states.last?.kind === 'effect') return true;
    if (/^xstate\.(done|snapshot)/.test(type)) return true;
    return (
      sourceId !== undefined &&
      this.#store.tracks.get(sourceId)?.states.last?.kind === 'effect' &&
      this.#store.tracks.get(sourceId)?.parent === sessionId &&
      type.startsWith('xstate.')
    );
  }

  /** An effect uses its parent machine's lifeline, unless internal messages are shown. */
  #lineOf(id: SessionId): string {
    let track = this.#store.tracks.get(id);
    while (track !== undefined && track.parent !== null && track.states.last?.kind === 'effect' && !this.#inner)
      track = this.#store.tracks.get(track.parent);
    if (track === undefined) return this.#line(id);
    return this.#line(this.#nameOf(track), track.parent === null);
  }

  /**
   * Returns the name of an actor's lifeline. If another program already uses that name, the program's label is appended. Programs with the
   * native client are the exception, and share the lifeline.
   */
  #nameOf({ name, states }: Track): string {
    const programId = states.last?.programId ?? '';
    const owner = this.#owners.get(name) ?? programId;
    this.#owners.set(name, owner);
    if (owner === programId) return name;
    const program = this.#store.programs.last?.find(({ id }) => id === programId);
    return program === undefined || program.kind === 'native' ? name : `${name}${ofProgram}${program.label}`;
  }

  /** Lifelines are sorted by rank and then by name, so that their order does not depend on which actor sends first. */
  #rankOf(name: string): number {
    return name === outside ? 0 : this.#roots.has(name) ? 1 : 2;
  }

  #line(name: string, isRoot = false): string {
    if (this.lines.includes(name)) return name;
    if (this.lines.length >= mostLines) return others;
    if (isRoot) this.#roots.add(name);
    this.lines.push(name);
    this.lines.sort((a, b) => this.#rankOf(a) - this.#rankOf(b) || collator.compare(a, b));
    return name;
  }
}

/** A signature of the messages in a range of rows; `null` if the range is empty, too long, or has a failure or another kind of row. */
function roundOf(rows: readonly Row[], from: number, to: number): string | null {
  if (to - from > maxRoundLength || to === from) return null;
  let round = '';
  for (const row of rows.slice(from, to)) {
    if (row.kind !== 'message' || row.isBad) return null;
    round += `${row.from}→${row.to} ${row.event.event.type}\n`;
  }
  return round;
}
