/**
 * Turns a stored incident into one feed. Its parts may come from several daemons, each with its own sequence numbers and actor ids. A gap
 * between two parts becomes ordinary events, so that the result is a plain recording.
 */
import { createFeed, type Feed, type NewEvent } from '#inspector/feed.ts';
import type { FeedEvent, Json, KeyFrame, MachineDefinition, RecordingHeader } from '#inspector/feed-format.ts';
import { emptyState, frameOf } from '#inspector/feed-state.ts';
import { daemonStopped, isDaemonStop, type Incident } from '../../domain/monitoring/incidents.ts';
import { clusterIn, gapCodes } from '../../inspector/facts.ts';
import { isQuiet } from '../../inspector/health.ts';
import { linesIn } from './chunks.ts';

/** A replay starts at least this long before its incident. */
const baselineLeadMs = 1_000;
/** If an incident starts closer than this to its takeover, no probe has shown when the previous daemon stopped. */
const minKnownGapMs = 250;

export async function replayOf(incident: Incident, stored: Buffer): Promise<Feed | null> {
  let joined: JoinedFeed | undefined;
  let header: RecordingHeader | undefined;
  const definitions: MachineDefinition[] = [];
  for await (const line of linesIn(stored)) {
    if (line.type === 'recording') header = line;
    else if (line.type === 'definition') definitions.push(line.definition);
    else if (line.type !== 'frame') joined?.add(line);
    else if (header !== undefined && joined !== undefined) joined.resumeAt(header, line);
    else if (header !== undefined) joined = begin(incident, header, line);
  }
  for (const definition of definitions) joined?.feed.define(definition);
  return joined?.feed ?? null;
}

function begin(incident: Incident, header: RecordingHeader, frame: KeyFrame): JoinedFeed {
  const atMs = incident.startMs - baselineLeadMs;
  if (incident.hasGap && frame.atMs >= incident.startMs && !isQuiet(frame.facts)) {
    // The lost daemon left no recording.
    const joined = new JoinedFeed(incident, { ...header, run: '' }, frameOf({ ...emptyState(), atMs }));
    joined.resumeAt(header, frame);
    return joined;
  }
  // A part without events is the last healthy state that was stored. Its host's clock may have been ahead.
  return new JoinedFeed(
    incident,
    header,
    header.fromSeq === header.toSeq ? { ...frame, atMs: Math.min(atMs, frame.atMs), decisions: [] } : frame,
  );
}

class JoinedFeed {
  readonly feed: Feed;
  readonly #incident: Incident;
  #run: string;
  #part = 1;
  /** The current part's first sequence number, and what is added to it and the later ones. */
  #firstSeq = 0;
  #seqOffset = 0;
  /** Is added to the current part's times, if its host's clock was behind the previous one. */
  #timeOffsetMs = 0;

  constructor(incident: Incident, header: RecordingHeader, frame: KeyFrame) {
    this.#run = header.run;
    this.#incident = incident;
    this.feed = createFeed({
      clock: { now: () => frame.atMs, after: () => () => {} },
      run: `incident-${incident.id}-${header.run}`,
      title: `${header.title}: incident ${incident.id}`,
      source: header.source,
      keep: Infinity,
      from: { frame, startedMs: frame.atMs },
    });
  }

  add(event: FeedEvent): void {
    if (this.#part === 1) return this.feed.replay(event);
    const { causeSeq = 0, ...rest } = this.#renamed(event) as FeedEvent & { readonly causeSeq?: number };
    const cause = causeSeq > this.#firstSeq && { causeSeq: causeSeq + this.#seqOffset };
    this.feed.replay({ ...rest, ...cause, seq: event.seq + this.#seqOffset, atMs: event.atMs + this.#timeOffsetMs } as FeedEvent);
  }

  /** Marks a gap, and then replaces the state with the frame's. */
  resumeAt({ run }: RecordingHeader, original: KeyFrame): void {
    const { state } = this.feed;
    const { startMs, faults = [] } = this.#incident;
    const isTakeover = run !== this.#run;
    this.#run = run;
    this.#part += 1;
    this.#timeOffsetMs = Math.max(0, state.atMs - original.atMs);
    const frame = this.#renamed(original);
    const toMs = frame.atMs + this.#timeOffsetMs;
    const fromMs = Math.min(toMs, Math.max(state.atMs, startMs));

    const gap = isTakeover
      ? { code: gapCodes.takeover, sentence: 'the active daemon stopped, so nothing is recorded until another one takes over' }
      : { code: gapCodes.omitted, sentence: 'a part of this long incident is not recorded' };
    const isStartUnknown = isTakeover && toMs - startMs < minKnownGapMs;
    if (isStartUnknown)
      gap.sentence = 'the active daemon stopped at an unknown time after its last stored state, and another one takes over';
    // Only the entry knows why the daemon stopped.
    const stop = faults.findLast((fault) => isDaemonStop(fault) && fault.atMs <= original.atMs);
    const wasRequested = [true, false].find((each) => daemonStopped(each) === stop?.sentence);
    const fields = { ...(isStartUnknown && { sinceMs: state.atMs }), ...(isTakeover && wasRequested !== undefined && { wasRequested }) };
    this.#append({ type: '@inspector.decision', ...gap, fields, severity: 'warning', forMs: toMs - fromMs }, fromMs);
    const facts = clusterIn(state);
    if (isTakeover && facts !== null) {
      const changes = facts.daemons.map((_, index) => [['daemons', index, 'leads'], false] as const);
      // A gateway that answered before the gap may not have answered during it.
      const refusing = (facts.gateways ?? []).filter(({ answers }) => !answers).map((gateway) => ({ ...gateway }));
      this.#append({ type: '@inspector.facts', changes: [...changes, [['gateways'], refusing]] }, fromMs);
    }
    // A standby logs what it does to fence a lost leader.
    for (const { sessionId: _actor, causeSeq: _cause, ...decision } of frame.decisions)
      if (decision.atMs > fromMs) this.#append(decision, Math.min(toMs, decision.atMs));

    this.#replaceActors(frame, toMs);
    this.#append({ type: '@inspector.facts', changes: [[[], frame.facts]] }, toMs);
    this.#firstSeq = frame.seq;
    this.#seqOffset = state.seq - frame.seq;
  }

  #replaceActors({ actors }: KeyFrame, atMs: number): void {
    for (const { sessionId, rootId, snapshot } of [...this.feed.state.actors.values()].reverse())
      if (snapshot.status === 'active')
        this.#append({ type: '@xstate.snapshot', sessionId, rootId, eventType: 'xstate.stop', changes: [[['status'], 'stopped']] }, atMs);
    for (const { snapshot, timers, createdSeq: _seq, createdMs: _created, sinceMs: _since, last: _last, ...identity } of actors) {
      if (snapshot.status !== 'active') continue;
      const { sessionId, rootId } = identity;
      const changes = [[[], snapshot as unknown as Json]] as const;
      this.#append({ type: '@xstate.actor', ...identity }, atMs);
      this.#append(
        { type: '@xstate.snapshot', sessionId, rootId, eventType: 'xstate.init', changes, timersSet: Object.values(timers) },
        atMs,
      );
    }
  }

  #append(event: NewEvent, atMs: number): void {
    this.feed.replay({ ...event, seq: this.feed.state.seq + 1, atMs } as FeedEvent);
  }

  /** Prefixes the actor ids in a value, because every process counts its actors from `x:0`. The ids also occur in snapshots and facts. */
  #renamed<T>(value: T): T {
    return JSON.parse(JSON.stringify(value).replaceAll(/(?<=[:,[])"(x:\d+)"/g, `"${this.#part}/$1"`)) as T;
  }
}
