/**
 * Compacts old history. A polling actor fills the ring with repetitive events, and an actor with a large context fills it with copies. For
 * such actors, compaction keeps only the events that had consequences, and the resulting state.
 */
import { asItIs, changesBetween } from './changes.ts';
import type { ActorState, FeedEvent, Seq, SessionId, SnapshotEvent, Timer } from './feed-format.ts';
import type { FeedState } from './feed-state.ts';

/** A segment with fewer routine events than this is not worth compacting. */
const minRoutineEvents = 50;
/** Whether an event with this many characters of JSON counts as large. */
export const isLarge = (characters: number): boolean => characters >= 16 * 1024;

type ActorEvent = Extract<FeedEvent, { readonly type: '@xstate.actor' | '@xstate.event' | '@xstate.snapshot' }>;
const isOf = (event: FeedEvent, actors: ReadonlySet<SessionId>): event is ActorEvent =>
  (event.type === '@xstate.actor' || event.type === '@xstate.event' || event.type === '@xstate.snapshot') && actors.has(event.sessionId);

/** Returns the actors with these names and their descendants, or none if they have too few events to be worth compacting. */
export function routineActors(events: readonly FeedEvent[], before: FeedState, names: ReadonlySet<string>): ReadonlySet<SessionId> {
  const found = new Set<SessionId>();
  const consider = (sessionId: SessionId, name: string, parentId: SessionId | undefined): void => {
    if (names.has(name) || (parentId !== undefined && found.has(parentId))) found.add(sessionId);
  };
  for (const { sessionId, name, parentId } of before.actors.values()) consider(sessionId, name, parentId);
  for (const event of events) if (event.type === '@xstate.actor') consider(event.sessionId, event.name, event.parentId);
  return events.filter((event) => isOf(event, found)).length < minRoutineEvents ? new Set() : found;
}

/** Returns the actors that have a large snapshot among these events. */
export function largeActors(events: readonly FeedEvent[], texts: readonly string[]): ReadonlySet<SessionId> {
  return new Set(
    events.flatMap((event, index) => (event.type === '@xstate.snapshot' && isLarge(texts[index]?.length ?? 0) ? [event.sessionId] : [])),
  );
}

/** Compacts the events of `actors`. The result still transforms `before` into `after`, and keeps the original sequence numbers. */
export function withLessOf(
  actors: ReadonlySet<SessionId>,
  events: readonly FeedEvent[],
  before: FeedState,
  after: FeedState,
): readonly FeedEvent[] {
  if (actors.size === 0) return events;
  /** The sequence numbers of events that caused a retained event. */
  const causes = new Set<Seq>();
  /** The events are scanned backwards. These are the actors whose last snapshot has been seen; the events after it are all retained. */
  const closed = new Set<SessionId>();
  const kept: FeedEvent[] = [];
  for (const event of events.toReversed()) {
    const retained = isOf(event, actors) ? keptOf(event, before, after, closed, causes) : event;
    if (retained === null) continue;
    if ('causeSeq' in retained && retained.causeSeq !== undefined) causes.add(retained.causeSeq);
    kept.push(retained);
  }
  return kept.reverse();
}

/** Compacts the events of all actors, and the changes of the facts. Log entries and their causes remain. */
export function summaryOf(events: readonly FeedEvent[], before: FeedState, after: FeedState): readonly FeedEvent[] {
  const actors = new Set(events.flatMap((event) => ('rootId' in event ? event.sessionId : [])));
  const lastFacts = events.findLast(({ type }) => type === '@inspector.facts');
  return withLessOf(actors, events, before, after).flatMap((event) => {
    if (event.type !== '@inspector.facts') return event;
    return event === lastFacts ? { ...event, changes: changesBetween(before.facts, after.facts, asItIs) } : [];
  });
}

function keptOf(event: FeedEvent, before: FeedState, after: FeedState, closed: Set<SessionId>, causes: ReadonlySet<Seq>): FeedEvent | null {
  switch (event.type) {
    case '@xstate.actor':
      return after.actors.has(event.sessionId) ? event : null;
    case '@xstate.event':
      return causes.has(event.seq) || (after.actors.has(event.sessionId) && !closed.has(event.sessionId)) ? event : null;
    case '@xstate.snapshot': {
      if (closed.has(event.sessionId)) return null;
      closed.add(event.sessionId);
      const [previous, current] = [before.actors.get(event.sessionId), after.actors.get(event.sessionId)];
      if (current === undefined) return previous === undefined ? null : event;
      return summary(event, previous, current);
    }
    default:
      return event;
  }
}

/** One snapshot event that has the combined effect of all the actor's snapshots in the segment. */
function summary(event: SnapshotEvent, previous: ActorState | undefined, current: ActorState): SnapshotEvent {
  const { timersSet: _set, timersCleared: _cleared, ...rest } = event;
  const timersSet = Object.values(current.timers).filter((timer: Timer) => previous?.timers[timer.id] !== timer);
  const timersCleared = Object.keys(previous?.timers ?? {}).filter((id) => current.timers[id] === undefined);
  return {
    ...rest,
    changes: changesBetween(previous?.snapshot ?? { status: 'active' }, current.snapshot, asItIs),
    ...(timersSet.length > 0 && { timersSet }),
    ...(timersCleared.length > 0 && { timersCleared }),
  };
}
