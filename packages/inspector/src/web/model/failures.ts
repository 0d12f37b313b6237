/** Classifies events as failures, for the "Failures only" filter and the timeline's markers. */
import type { FeedEvent } from '../../feed-format.ts';

/** The most reasons per kind of failure, and the most kinds, that are remembered. An evicted one may be marked as new again. */
const keptReasons = 50;
const keptKinds = 1_000;

/**
 * Deduplicates failures. An operation that keeps failing for the same reason counts as one failure, until it succeeds or the reason
 * changes. The repetitions are counted.
 */
export class FailureLog {
  /** The ongoing failures: for each operation (`kindOf`), the first event with each reason. */
  readonly #standing = new Map<string, Map<string, FeedEvent>>();
  readonly #again = new WeakMap<FeedEvent, number>();

  /** Records an event, and returns whether it is a new failure and not a repetition. */
  isNew(event: FeedEvent, isBad = isFailure(event)): boolean {
    const kind = kindOf(event);
    if (!isBad) {
      if (kind !== null) this.#standing.delete(kind);
      return false;
    }
    if (kind === null) return true;
    const reason = reasonOf(event);
    const reasons = this.#standing.get(kind) ?? new Map<string, FeedEvent>();
    const first = reasons.get(reason);
    if (first !== undefined) {
      this.#again.set(first, this.againOf(first) + 1);
      return false;
    }
    reasons.set(reason, event);
    evictOldest(reasons, keptReasons);
    this.#standing.set(kind, reasons);
    evictOldest(this.#standing, keptKinds);
    return true;
  }

  /** How many times a failure was repeated. */
  againOf(event: FeedEvent): number {
    return this.#again.get(event) ?? 0;
  }
}

/** A key for the operation that succeeded or failed: the actor, with the invoked effect or the event type. */
function kindOf(event: FeedEvent): string | null {
  switch (event.type) {
    case '@xstate.event':
      return `${event.sessionId} ${event.event.type.replace(/^xstate\.(done|error)\.actor\./, 'effect ')}`;
    case '@inspector.decision':
      return event.sessionId === undefined ? null : `${event.sessionId} decides`;
    default:
      return null;
  }
}

function reasonOf(event: FeedEvent): string {
  return event.type === '@xstate.event' ? JSON.stringify(event.event) : event.type === '@inspector.decision' ? event.sentence : '';
}

function evictOldest(map: Map<string, unknown>, most: number): void {
  if (map.size <= most) return;
  for (const oldest of map.keys()) {
    map.delete(oldest);
    return;
  }
}

/** The event types that XState 5 and 4 use for thrown errors and rejected promises. A program's own event names are not interpreted. */
const errorEventType =
  /^(?:xstate\.error\.|error\.(?:platform|execution|communication)\.|xstate\.promise\.reject$|xstate\.observable\.error$)/;

/** Whether an event is a failure by itself. The store also counts the entry into a state whose tone is `bad`. */
export function isFailure(event: FeedEvent): boolean {
  switch (event.type) {
    case '@xstate.event':
      return errorEventType.test(event.event.type);
    case '@xstate.snapshot':
      // Only machines count here. An effect's failure also reaches its parent as an error event.
      return (
        event.taken !== undefined &&
        event.changes.some(
          ([path, value]) =>
            (path.length === 1 && path[0] === 'status' && value === 'error') ||
            (path.length === 0 && (value as { status?: unknown } | undefined)?.status === 'error'),
        )
      );
    case '@inspector.decision':
      return event.isFault === true;
    case '@inspector.control':
      return event.outcome === 'refused';
    case '@inspector.left':
      return event.why !== undefined;
    default:
      return false;
  }
}
