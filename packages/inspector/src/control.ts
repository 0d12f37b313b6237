/**
 * Sending an event to an actor from the page: only what its statechart takes in the state that it is in, only whole, only after a
 * confirmation, and always told in the feed.
 */
import { randomUUID } from 'node:crypto';
import { Ajv, type ValidateFunction } from 'ajv';
import type { AnyActorRef, AnyMachineSnapshot } from 'xstate';
import type { Clock } from './clock.ts';
import type { ControlMessage, InspectedEvent, ViewerMessage } from './feed-format.ts';
import type { Feed } from './feed.ts';
import type { Redactor } from './plain.ts';

/** A confirmation that was asked for is good for so long. */
const confirmWithinMs = 30_000;
const longestEvent = 8_192;

export interface Controls {
  answer(message: ViewerMessage): ControlMessage;
}

export interface ControlOptions {
  readonly feed: Feed;
  readonly clock: Clock;
  readonly redactor: Redactor;
  readonly actorOf: (sessionId: string) => AnyActorRef | undefined;
  /**
   * A JSON Schema for each type of event that may be sent: a statechart trusts its events, and one without its fields would end the
   * program.
   */
  readonly schemas: Readonly<Record<string, object>>;
}

export function createControls({ feed, clock, redactor, actorOf, schemas }: ControlOptions): Controls {
  const ajv = new Ajv();
  const shapes = new Map<string, ValidateFunction>();
  const allowedEvents = (snapshot: AnyMachineSnapshot): string[] => eventsOf(snapshot).filter((type) => Object.hasOwn(schemas, type));

  /** What is wrong with an event's fields; `null` where nothing is. */
  const misshapen = (event: InspectedEvent): string | null => {
    const shape = shapes.get(event.type) ?? ajv.compile(schemas[event.type] ?? false);
    shapes.set(event.type, shape);
    return shape(event) ? null : ajv.errorsText(shape.errors, { dataVar: 'the event' });
  };

  const asked = new Map<string, { readonly sessionId: string; readonly event: InspectedEvent; readonly expiresMs: number }>();

  const whyNot = (sessionId: string, event: InspectedEvent): string | null => {
    const snapshot = machineSnapshot(actorOf(sessionId));
    if (snapshot === null) return 'That statechart no longer exists.';
    if (!allowedEvents(snapshot).includes(event.type)) return `The current state does not accept "${event.type}".`;
    const wrong = misshapen(event);
    if (wrong !== null) return `"${event.type}" is invalid: ${wrong}.`;
    try {
      return snapshot.can(event) ? null : `A guard rejects "${event.type}".`;
    } catch (error) {
      return `A guard threw on this event: ${error instanceof Error ? error.message : String(error)}`;
    }
  };

  const ask = (id: string, sessionId: string, event: InspectedEvent): ControlMessage => {
    if (!isEvent(event)) return { type: 'control.refused', id, why: 'An event is an object with a type.' };
    const why = whyNot(sessionId, event);
    if (why !== null) return { type: 'control.refused', id, why };
    const now = clock.now();
    for (const [confirmation, { expiresMs }] of asked) if (expiresMs < now) asked.delete(confirmation);
    const confirmation = randomUUID();
    const expiresMs = now + confirmWithinMs;
    asked.set(confirmation, { sessionId, event, expiresMs });
    return {
      type: 'control.confirm',
      id,
      confirmation,
      sentence: redactor.text(`Send "${event.type}" to ${actorOf(sessionId)?.id ?? '?'}?`),
      expiresMs,
    };
  };

  const send = (id: string, confirmation: string): ControlMessage => {
    const request = asked.get(confirmation);
    asked.delete(confirmation);
    if (request === undefined || request.expiresMs < clock.now()) {
      return { type: 'control.refused', id, why: 'The confirmation is unknown or has expired. Try again.' };
    }
    const { sessionId, event } = request;
    const ref = actorOf(sessionId);
    // It may have moved on since it was asked.
    const why = whyNot(sessionId, event);
    const about =
      `"${redactor.text(event.type)}" ${why === null ? 'was sent to' : 'was not sent to'} ${redactor.text(ref?.id ?? sessionId)} ` +
      'from the inspector';
    const seq = feed.append({
      type: '@inspector.control',
      sessionId,
      event: redactor.plain(event) as InspectedEvent,
      outcome: why === null ? 'sent' : 'refused',
      sentence: why === null ? about : `${about}: ${why}`,
    });
    if (why !== null || ref === undefined) return { type: 'control.refused', id, why: why ?? 'The actor has stopped.' };
    ref.send(event);
    return { type: 'control.sent', id, seq };
  };

  return {
    answer: (message) => {
      switch (message.type) {
        case 'control.list': {
          const snapshot = machineSnapshot(actorOf(message.sessionId));
          return {
            type: 'control.allowed',
            id: message.id,
            sessionId: message.sessionId,
            events: snapshot === null ? [] : allowedEvents(snapshot).map(redactor.names.text),
          };
        }
        case 'control.ask':
          return ask(message.id, message.sessionId, message.event);
        case 'control.confirmed':
          return send(message.id, message.confirmation);
        default:
          return { type: 'control.refused', id: (message as { id: string }).id, why: 'Unknown message type.' };
      }
    },
  };
}

/** Types of the events that some active state names; what XState sends itself is not for others to send. */
function eventsOf(snapshot: AnyMachineSnapshot): string[] {
  const types = new Set<string>();
  for (const node of snapshot._nodes) {
    for (const type of node.ownEvents) if (!type.includes('*') && !type.startsWith('xstate.')) types.add(type);
  }
  return [...types].sort();
}

function machineSnapshot(ref: AnyActorRef | undefined): AnyMachineSnapshot | null {
  const snapshot: unknown = ref?.getSnapshot();
  const isMachine =
    typeof snapshot === 'object' && snapshot !== null && '_nodes' in snapshot && (snapshot as AnyMachineSnapshot).status === 'active';
  return isMachine ? (snapshot as AnyMachineSnapshot) : null;
}

function isEvent(event: unknown): event is InspectedEvent {
  return (
    typeof event === 'object' &&
    event !== null &&
    !Array.isArray(event) &&
    typeof (event as { type?: unknown }).type === 'string' &&
    JSON.stringify(event).length <= longestEvent
  );
}
