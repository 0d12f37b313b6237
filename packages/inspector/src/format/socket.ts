/** The WebSocket messages between server and viewer. */
import type { Millis, Seq, SessionId, feedVersion } from './basics.ts';
import type { FeedEvent, InspectedEvent } from './event.ts';
import type { MachineDefinition } from './machine.ts';
import type { KeyFrame } from './state.ts';

/**
 * Server → viewer, one JSON text per message. `hello` and the known definitions come first, then one `frame` unless the viewer resumes.
 * After that come `events`, with a `definition` before the first actor that needs it.
 */
export type ServerMessage =
  | HelloMessage
  | { readonly type: 'definition'; readonly definition: MachineDefinition }
  | KeyFrame
  | { readonly type: 'events'; readonly events: readonly FeedEvent[] }
  | SkippedMessage
  | BeatMessage
  | ControlMessage
  | DemoMessage;

export interface HelloMessage {
  readonly type: 'hello';
  readonly format: typeof feedVersion;
  /** Sequence numbers are valid within one run, so a viewer that has data of another run must discard it. */
  readonly run: string;
  readonly title: string;
  readonly source: string;
  /** False when a recording is shown. No events will follow. */
  readonly live: boolean;
  /** The command that prints this page's URL or, given a file name, opens that recording. */
  readonly command: string;
  readonly startedMs: Millis;
  /** The server's clock, from which timers' remaining delays are computed. */
  readonly nowMs: Millis;
  /** The oldest sequence number whose state can be reconstructed. */
  readonly oldestSeq: Seq;
  readonly newestSeq: Seq;
  /** Whether events may be sent to actors. */
  readonly control: boolean;
  /** Names of repetitive actors. Of their older events, only those that had consequences are retained. */
  readonly routine?: readonly string[];
  /** Whether the viewer resumes after its `since`. If so, it receives the events that it missed instead of a frame. */
  readonly resumed: boolean;
  /** Present if `/recordings` lists stored recordings. */
  readonly hasArchive?: true;
  /** The controls of a demo. Absent for other sources. */
  readonly demo?: DemoFacts;
}

export interface DemoFacts {
  readonly faults: readonly DemoFault[];
  /** The label of the group of fault buttons. */
  readonly title: string;
  /** The selectable speeds, as multiples of real time. 0 pauses. */
  readonly speeds: readonly number[];
  /** The current speed. */
  readonly speed: number;
  /** Present if the demo answers `demo.asTest`. */
  readonly hasTest?: true;
}

/** A test that repeats a demo's run. */
export interface DemoTest {
  /** Where to save it. */
  readonly file: string;
  readonly source: string;
}

/** A fault that a viewer can inject into a demo. The page shows it as a button. */
export interface DemoFault {
  readonly name: string;
  /** The button's text. By default it is derived from `name`. */
  readonly label?: string;
  readonly help: string;
  /** Whether the button is always visible. The others appear when the list is expanded. */
  readonly isFirst?: boolean;
  /** Whether the button only keeps its place, so that no other one slides under the pointer. */
  readonly isDisabled?: boolean;
  /** Its heading in the expanded list, where the button of a grouped fault shows `help`. */
  readonly group?: string;
}

/** The viewer read too slowly, so these events were skipped and a `frame` follows. They can be fetched from `/recording`. */
export interface SkippedMessage {
  readonly type: 'skipped';
  readonly fromSeq: Seq;
  readonly toSeq: Seq;
  readonly count: number;
}

/** A heartbeat, sent every 2 s while live. A page that misses several treats the connection as lost, even if its socket is open. */
export interface BeatMessage {
  readonly type: 'beat';
  readonly nowMs: Millis;
  readonly oldestSeq: Seq;
}

/** Responses, sent only to the requesting viewer. `id` is that of the request. */
export type ControlMessage =
  /** The event types that can be sent to an actor in its current state. */
  | { readonly type: 'control.allowed'; readonly id: string; readonly sessionId: SessionId; readonly events: readonly string[] }
  /** The event has not been sent yet. It is sent if the viewer returns `confirmation` before `expiresMs`. */
  | {
      readonly type: 'control.confirm';
      readonly id: string;
      readonly confirmation: string;
      readonly sentence: string;
      readonly expiresMs: Millis;
    }
  | { readonly type: 'control.sent'; readonly id: string; readonly seq: Seq }
  | { readonly type: 'control.refused'; readonly id: string; readonly why: string };

/** Viewer → server. Any other message is refused, as are control messages if control is disabled. */
export type ViewerMessage =
  | { readonly type: 'control.list'; readonly id: string; readonly sessionId: SessionId }
  | { readonly type: 'control.ask'; readonly id: string; readonly sessionId: SessionId; readonly event: InspectedEvent }
  | { readonly type: 'control.confirmed'; readonly id: string; readonly confirmation: string }
  | DemoCommand;

/** `demo.speed` and `demo.faults` go to all viewers; the others only to the one that sent the command. */
export type DemoMessage =
  | { readonly type: 'demo.speed'; readonly speed: number; readonly nowMs: Millis }
  | { readonly type: 'demo.faults'; readonly faults: readonly DemoFault[] }
  | ({ readonly type: 'demo.test'; readonly id: string } & DemoTest)
  | { readonly type: 'demo.done'; readonly id: string; readonly sentence: string }
  | { readonly type: 'demo.refused'; readonly id: string; readonly why: string };

/** Viewer → server, only in a demo. */
export type DemoCommand =
  | { readonly type: 'demo.strike'; readonly id: string; readonly fault: string }
  | { readonly type: 'demo.asTest'; readonly id: string }
  | { readonly type: 'demo.setSpeed'; readonly id: string; readonly speed: number };
