/**
 * A ring buffer of recent events. Each event is serialized once. Each segment of up to 1,000 events starts with a copy of the state, so
 * that any moment in the ring can be reconstructed. Readers receive new events, and can fetch missed ones from the ring.
 */
import type { Clock } from './clock.ts';
import { displayNamesIn } from './display-names.ts';
import {
  feedVersion,
  ringSize,
  type FeedEvent,
  type JsonObject,
  type KeyFrame,
  type MachineDefinition,
  type RecordingHeader,
  type Seq,
} from './feed-format.ts';
import { applyEvent, copyState, emptyState, frameOf, stateOf, type FeedState } from './feed-state.ts';
import { isLarge, largeActors, routineActors, summaryOf, withLessOf } from './routine.ts';

/** The most events in one segment. */
const segmentSize = 1_000;
/** How many of the newest complete segments keep all events of routine actors. */
const uncompactedSegments = 5;
/** The longest quiet period that one summary covers. */
const summarySpanMs = 3 * 3_600_000;
/** A summary counts as at least this many events, which take as much memory as its copy of the state. */
const summaryWeight = 1_000;
/** The ring's size limit, in characters. A limit on the count is not enough, because a foreign program's events may be large. */
const ringCharacters = 48 * 1024 * 1024;
/** Two fractions of `ringCharacters`: the size of one segment, and the size of the ring's newest part, which keeps all large snapshots. */
const segmentShare = 1 / 16;
const uncompactedShare = 1 / 4;
/** The most segment merges for each new segment, which is enough to free the space that it needs. */
const maxMergesPerSegment = 2;
/** Above this many machine definitions, unused ones are evicted. Each has at most a few tens of thousands of characters. */
const keptDefinitions = 200;

type Distributed<E> = E extends unknown ? Omit<E, 'seq' | 'atMs'> : never;
export type NewEvent = Distributed<FeedEvent>;

/** `text` is the event in JSON. */
export type FeedReader = (event: FeedEvent, text: string) => void;

export interface Feed {
  readonly run: string;
  readonly title: string;
  readonly source: string;
  readonly startedMs: number;
  /** The seed, if this is a simulation run. */
  readonly seed: string | undefined;
  /** Names of repetitive actors, whose older events are compacted. */
  readonly routine: readonly string[];
  /** The state after the newest event. Callers must not mutate it. */
  readonly state: FeedState;
  append(event: NewEvent): Seq;
  /** Appends an event from a recording, keeping its sequence number and time. */
  replay(event: FeedEvent): void;
  /** Registers a machine definition. Call this before appending the first actor that uses it. */
  define(definition: MachineDefinition): void;
  definition(id: string): MachineDefinition | undefined;
  definitions(): IterableIterator<MachineDefinition>;
  /** Subscribes to future events and definitions. Returns a function that unsubscribes. */
  read(reader: FeedReader, onDefinition: (definition: MachineDefinition) => void): () => void;
  /** The oldest sequence number whose state can be reconstructed. */
  oldestSeq(): Seq;
  /** The JSON of the events after `seq`, up to `toSeq` or the newest, oldest first; `null` if `seq` is not in the ring. */
  textsAfter(seq: Seq, toSeq?: Seq): Iterable<string> | null;
  frameAt(seq: Seq): KeyFrame | null;
  /** Whether a reader that has all events up to `seq` can resume from there. It cannot in the middle of a compacted segment. */
  goesOnFrom(seq: Seq): boolean;
}

/** Returns the JSON of one segment's events. It may have to decompress them. */
export type Texts = () => readonly string[];

interface Segment {
  /** The state before its first event. */
  readonly before: FeedState;
  texts: Texts;
  /** The sequence numbers of its events. */
  readonly seqs: Seq[];
  characters: number;
  /** The number of characters that belong to large snapshots. */
  large: number;
  /** Whether compaction has removed events. */
  isThinned: boolean;
  /** Whether `FeedOptions.isQuiet` held throughout. A quiet segment that is thinned is a summary. */
  isQuiet: boolean;
}

export interface FeedOptions {
  readonly clock: Clock;
  readonly run: string;
  readonly title: string;
  readonly source: string;
  readonly seed?: string;
  /** The minimum number of events to retain. Simulation runs and tests override it. */
  readonly keep?: number;
  /** The most characters to retain. Tests override it. */
  readonly most?: number;
  /** Names of repetitive actors. Their events and their descendants' are complete only among the newest 5,000 events. */
  readonly routine?: readonly string[];
  /** Whether nothing of interest happens while these facts hold. Of such a period, only log entries and a summary are retained for long. */
  readonly isQuiet?: (facts: JsonObject | null) => boolean;
  /** Compresses a completed segment. Default: no compression. */
  readonly pack?: (texts: readonly string[]) => Texts;
  /** The initial state. Default: empty. */
  readonly from?: { readonly frame: KeyFrame; readonly startedMs: number };
}

export function createFeed({
  clock,
  run,
  title,
  source,
  seed,
  keep = ringSize,
  most = ringCharacters,
  routine = [],
  isQuiet = () => false,
  pack = (texts) => () => texts,
  from,
}: FeedOptions): Feed {
  const state = from === undefined ? emptyState() : stateOf(from.frame);
  const definitions = new Map<string, MachineDefinition>();
  const readers = new Set<{ readonly reader: FeedReader; readonly onDefinition: (definition: MachineDefinition) => void }>();
  const startedMs = from?.startedMs ?? clock.now();
  if (from === undefined) state.atMs = startedMs;
  /** Texts of the newest segment. */
  let newest: string[] = [];
  const begin = (): Segment => {
    const texts: readonly string[] = (newest = []);
    const before = copyState(state);
    return { before, texts: () => texts, seqs: [], characters: 0, large: 0, isThinned: false, isQuiet: isQuiet(state.facts) };
  };
  let segment = begin();
  const segments: Segment[] = [segment];
  let count = 0;
  let characters = 0;

  const evictOldest = (): void => {
    for (let oldest = segments[0]; oldest !== undefined && segments.length > 1; oldest = segments[0]) {
      if (count - weightOf(oldest) < keep && (characters <= most || keep === Infinity)) return;
      segments.shift();
      count -= weightOf(oldest);
      characters -= oldest.characters;
    }
  };

  const routineNames = new Set(routine);
  const eventsOf = (texts: readonly string[]): FeedEvent[] => texts.map((text) => JSON.parse(text) as FeedEvent);
  /** Builds a segment of what `compact` keeps of the events in `parts`; `null` if it returns them unchanged. */
  const compacted = (
    parts: readonly Segment[],
    before: FeedState,
    compact: (events: readonly FeedEvent[], texts: readonly string[]) => readonly FeedEvent[],
  ): Segment | null => {
    const old = parts.flatMap((part) => part.texts());
    const events = eventsOf(old);
    const kept = compact(events, old);
    if (kept === events) return null;
    const textOf = new Map(events.map((event, index) => [event, old[index] ?? '']));
    const texts = kept.map((event) => textOf.get(event) ?? JSON.stringify(event));
    const sizes = texts.map(({ length }) => length);
    const characters = sumOf(sizes);
    const large = sumOf(sizes.filter((size, index) => kept[index]?.type === '@xstate.snapshot' && isLarge(size)));
    return { before, texts: pack(texts), seqs: kept.map(({ seq }) => seq), characters, large, isThinned: true, isQuiet: false };
  };
  /** Segments are replaced instead of mutated, because a reader may still be iterating over the old ones. */
  const replace = (at: number, old: readonly Segment[], next: Segment): void => {
    segments.splice(at, old.length, next);
    count += weightOf(next) - sumOf(old.map(weightOf));
    characters += next.characters - sumOf(old.map((part) => part.characters));
  };
  const compactRoutine = (index: number): void => {
    const [old, next] = [segments[index], segments[index + 1]];
    if (old === undefined || next === undefined) return;
    // The segment before a disturbance keeps its details, because they may show the cause.
    if (old.isQuiet && next.isQuiet) return summarize(index, old, next.before);
    if (routineNames.size === 0) return;
    const { before } = old;
    const less = compacted([old], before, (events) => withLessOf(routineActors(events, before, routineNames), events, before, next.before));
    if (less !== null) replace(index, [old], less);
  };

  /** Replaces a quiet segment with a summary, which absorbs the preceding one unless that is full. */
  const summarize = (index: number, old: Segment, after: FeedState): void => {
    const previous = segments[index - 1];
    const hasRoom = (part: Segment): boolean => after.atMs - part.before.atMs <= summarySpanMs && part.seqs.length < segmentSize;
    const parts = previous !== undefined && isSummary(previous) && hasRoom(previous) ? [previous, old] : [old];
    const { before } = parts[0] ?? old;
    const summary = compacted(parts, before, (events) => summaryOf(events, before, after));
    if (summary !== null) replace(index + 1 - parts.length, parts, { ...summary, isQuiet: true });
  };

  /**
   * Keeps one actor with a large context from evicting the other actors' history. It merges the two adjacent old segments that save the
   * most space, and keeps only the last context of each such actor.
   */
  const mergeLargeSegments = (): void => {
    let whole = 0;
    const end = segments.findLastIndex((part) => (whole += part.characters) > most * uncompactedShare);
    let best = { at: -1, saved: 0 };
    for (let at = 0; at < end; at += 1) {
      const [first, second] = [segments[at], segments[at + 1]];
      if (first === undefined || second === undefined || first.seqs.length + second.seqs.length > segmentSize) continue;
      const saved = Math.min(first.large, second.large);
      if (saved > best.saved) best = { at, saved };
    }
    const [first, second, next] = best.at < 0 ? [] : segments.slice(best.at, best.at + 3);
    if (first === undefined || second === undefined || next === undefined) return;
    const { before } = first;
    const joined = compacted([first, second], before, (events, texts) =>
      withLessOf(largeActors(events, texts), events, before, next.before),
    );
    if (joined !== null) replace(best.at, [first, second], joined);
  };

  const take = (event: FeedEvent): void => {
    const text = JSON.stringify(event);
    if (newest.length >= segmentSize || segment.characters > most * segmentShare) {
      segment.texts = pack(newest);
      segment = begin();
      segments.push(segment);
      compactRoutine(segments.length - 2 - uncompactedSegments);
      for (let joins = 0; joins < maxMergesPerSegment && characters > most && keep !== Infinity; joins += 1) mergeLargeSegments();
      evictOldest();
    }
    newest.push(text);
    segment.seqs.push(event.seq);
    segment.characters += text.length;
    if (event.type === '@xstate.snapshot' && isLarge(text.length)) segment.large += text.length;
    count += 1;
    characters += text.length;
    applyEvent(state, event);
    if (event.type === '@inspector.facts') segment.isQuiet &&= isQuiet(state.facts);
    for (const { reader } of readers) reader(event, text);
  };
  const append = (newEvent: NewEvent): Seq => {
    const seq = state.seq + 1;
    const names = newEvent.type === '@inspector.decision' ? displayNamesIn(newEvent.sentence, state.facts) : undefined;
    take({ ...newEvent, ...names, seq, atMs: clock.now() } as FeedEvent);
    return seq;
  };

  const segmentOf = (seq: Seq): number => segments.findLastIndex(({ before }) => before.seq <= seq);

  /** The number of events in a segment up to and including `seq`. */
  const countUpTo = ({ seqs }: Segment, seq: Seq): number => seqs.findLastIndex((other) => other <= seq) + 1;

  function* textsFrom(seq: Seq, toSeq: Seq, parts: readonly Segment[]): Generator<string> {
    for (const part of parts) {
      const last = part.seqs.at(-1) ?? 0;
      yield* part.texts().slice(countUpTo(part, seq), last > toSeq ? countUpTo(part, toSeq) : undefined);
      if (last >= toSeq) return;
    }
  }

  return {
    run,
    title,
    source,
    startedMs,
    seed,
    routine,
    state,
    append,
    replay: take,
    define: (definition) => {
      if (definitions.has(definition.id)) return;
      definitions.set(definition.id, definition);
      if (definitions.size > keptDefinitions) {
        const used = new Set([...state.actors.values()].map(({ definitionId }) => definitionId));
        const unused = [...definitions.keys()].find((id) => !used.has(id) && id !== definition.id);
        if (unused !== undefined) definitions.delete(unused);
      }
      for (const { onDefinition } of readers) onDefinition(definition);
    },
    definition: (id) => definitions.get(id),
    definitions: () => definitions.values(),
    read: (reader, onDefinition) => {
      const entry = { reader, onDefinition };
      readers.add(entry);
      return () => readers.delete(entry);
    },
    oldestSeq: () => segments[0]?.before.seq ?? 0,
    textsAfter: (seq, toSeq = state.seq) => {
      const index = segmentOf(seq);
      // The segment list is copied, because the ring may evict its oldest segments during a slow read.
      return index < 0 || seq > state.seq ? null : textsFrom(seq, toSeq, segments.slice(index));
    },
    goesOnFrom: (seq) => {
      const part = segments[segmentOf(seq)];
      return part !== undefined && (!part.isThinned || part.before.seq === seq);
    },
    frameAt: (seq) => {
      const index = segmentOf(seq);
      const found = segments[index];
      if (found === undefined || seq > state.seq) return null;
      const moment = copyState(found.before);
      for (const text of found.texts().slice(0, countUpTo(found, seq))) applyEvent(moment, JSON.parse(text) as FeedEvent);
      return frameOf(moment);
    },
  };
}

const isSummary = ({ isQuiet, isThinned }: Segment): boolean => isQuiet && isThinned;

/** How much of the ring's capacity a segment takes, in events. */
const weightOf = (segment: Segment): number => Math.max(segment.seqs.length, isSummary(segment) ? summaryWeight : 0);

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}

export function headerOf(feed: Feed, fromSeq: Seq, toSeq: Seq): RecordingHeader {
  const { run, title, source, startedMs, seed } = feed;
  return { type: 'recording', format: feedVersion, run, title, source, startedMs, fromSeq, toSeq, ...(seed !== undefined && { seed }) };
}
