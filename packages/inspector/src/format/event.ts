/** What happened, one event after the other. */
import type { Change, Json, Millis, Seq, SessionId } from './basics.ts';

interface Stamp {
  readonly seq: Seq;
  readonly atMs: Millis;
}

export type FeedEvent = ProgramEvent | ActorEvent | MessageEvent | SnapshotEvent | DecisionEvent | FactsEvent | ControlEvent | LeftEvent;

/** A program began to be watched: the first is the one that serves the page (or what the recording is of), others connected by themselves. */
export interface ProgramEvent extends Stamp {
  readonly type: '@inspector.program';
  readonly program: Program;
}

export interface Program {
  readonly id: string;
  /** `native` ones tell of their timers and of the transitions that they take. */
  readonly kind: 'native' | 'xstate5' | 'xstate4';
  readonly label: string;
}

/** A foreign program has gone; its actors stay to be looked at until a few others have gone, too. */
export interface LeftEvent extends Stamp {
  readonly type: '@inspector.left';
  readonly programId: string;
  /** Where it was let go instead. */
  readonly why?: string;
}

/** An actor was made. */
export interface ActorEvent extends Stamp {
  readonly type: '@xstate.actor';
  readonly sessionId: SessionId;
  readonly rootId: SessionId;
  readonly parentId?: SessionId;
  readonly programId: string;
  /** The actor's id in its parent, such as `container-1`. */
  readonly name: string;
  /** Name of the slot or logic that it was made from, such as `provision`, where it has one. */
  readonly src?: string;
  readonly kind: ActorKind;
  /** Of machines. */
  readonly definitionId?: string;
}

/** `effect` is every logic that is no statechart: a promise, a callback, an observable, a reducer. */
export type ActorKind = 'machine' | 'effect';

/** An event was sent to an actor; it is dealt with when the actor's snapshot with this `causeSeq` comes. */
export interface MessageEvent extends Stamp {
  readonly type: '@xstate.event';
  readonly sessionId: SessionId;
  readonly rootId: SessionId;
  /** The actor that sent it; absent where it came from outside. */
  readonly sourceId?: SessionId;
  readonly event: InspectedEvent;
  /** The event that its sender was dealing with, where that is known. */
  readonly causeSeq?: Seq;
  /** The timer that ran out, where this is what it had to send; the timer is gone with it. */
  readonly timerId?: string;
}

export interface InspectedEvent {
  readonly type: string;
  readonly [key: string]: Json;
}

/** An actor has dealt with an event. */
export interface SnapshotEvent extends Stamp {
  readonly type: '@xstate.snapshot';
  readonly sessionId: SessionId;
  readonly rootId: SessionId;
  /** Type of the event dealt with. */
  readonly eventType: string;
  /** The `@xstate.event` dealt with, where it was seen. */
  readonly causeSeq?: Seq;
  /** To the actor's `snapshot`; empty where nothing changed. */
  readonly changes: readonly Change[];
  /**
   * Transitions taken, in order, over all microsteps; an empty list means that the event was ignored. Absent where it is not
   * known: of actors that are no machines, and of foreign programs.
   */
  readonly taken?: readonly TakenTransition[];
  /** Named guards in the order in which they were asked, where one of them said no. */
  readonly asked?: readonly AskedGuard[];
  /** What it emitted, for its listeners. */
  readonly emitted?: readonly InspectedEvent[];
  /** Timers begun and ended by these transitions. */
  readonly timersSet?: readonly Timer[];
  readonly timersCleared?: readonly string[];
}

export interface AskedGuard {
  readonly guard: string;
  readonly said: boolean;
}

/** Names a `TransitionDefinition`, and what is most wanted of it. */
export interface TakenTransition {
  /** Id of the state that it belongs to. */
  readonly source: string;
  readonly event: string;
  readonly index: number;
  readonly guard?: string;
  readonly targets: readonly string[];
}

/** An event that will be sent by itself: of `after`, or a delayed `raise` or `sendTo`. */
export interface Timer {
  readonly id: string;
  readonly eventType: string;
  readonly delayMs: number;
  readonly dueMs: Millis;
}

/** A decision of the program, in one sentence that an operator can read. */
export interface DecisionEvent extends Stamp {
  readonly type: '@inspector.decision';
  readonly sentence: string;
  /** Present if the program emitted a `code` with the sentence. */
  readonly code?: string;
  readonly severity?: string;
  readonly fields?: Json;
  /** Not a decision, but what was done to a simulated world. */
  readonly isFault?: boolean;
  /** How long that lasts, in milliseconds of that world's time. */
  readonly forMs?: number;
  /** The actor that decided, where that is known. */
  readonly sessionId?: SessionId;
  /** The event that it was decided on, where that is known. */
  readonly causeSeq?: Seq;
}

/** What the program knows of its world has changed: differences to the facts told before. */
export interface FactsEvent extends Stamp {
  readonly type: '@inspector.facts';
  readonly changes: readonly Change[];
}

/** A viewer sent an event to an actor, or tried to. */
export interface ControlEvent extends Stamp {
  readonly type: '@inspector.control';
  readonly sessionId: SessionId;
  readonly event: InspectedEvent;
  readonly outcome: 'sent' | 'refused';
  /** For the story: what was done, and why not where it was refused. */
  readonly sentence: string;
}
