/** Finds values that the machine reads although the model does not give them, so that the search tried only `undefined`. */
import type { AnyEventObject } from 'xstate';
import { eventsFor, isDefault } from './moves.ts';
import type { Subject } from './options.ts';
import { failure, type Run } from './run.ts';
import { search } from './search.ts';
import { Stepper } from './stepper.ts';
import { configured } from './strategies.ts';

/** One line for each option that lacks values, after a search with this stepper. */
export function missingValues({ subject, unanswered, lookups, hasUsedDefaults }: Stepper, isIncomplete = false): readonly string[] {
  // A function gives whole events, and errors alone are not worth a second search if the result is incomplete anyway.
  const isProbed = hasUsedDefaults && (!isIncomplete || typeof subject.options.events !== 'function');
  const { payloads, errors } = isProbed ? absentFields(subject, isIncomplete) : { payloads: new Set<string>(), errors: new Set<string>() };
  const lists: Readonly<Record<string, ReadonlySet<string>>> = {
    'the machine reads outputs that were not given (`answers`)': unanswered,
    'the machine reads fields of errors that were not given (`failures`)': errors,
    'the machine reads payloads that were not sent (`events`)': payloads,
    'the machine looks up actors by a `systemId` that none of its children has, so `sendTo` reaches the machine itself': new Set(
      [...lookups.systemIds].flatMap(([systemId, isKnown]) => (isKnown ? [] : systemId)),
    ),
  };
  return [
    ...(subject.options.inputs === undefined && lookups.hasReadAbsentInput
      ? ['the machine reads an input that was not given (`inputs`)']
      : []),
    ...Object.entries(lists).flatMap(([title, names]) => (names.size === 0 ? [] : [`${title}: ${[...names].join(', ')}`])),
  ];
}

/**
 * A second search, whose default events and errors record each read of an absent field, as `TYPE.field` or `ACTOR.field`. It may be short
 * only if the result does not claim to be complete.
 */
function absentFields(
  subject: Subject,
  isShort: boolean,
): { readonly payloads: ReadonlySet<string>; readonly errors: ReadonlySet<string> } {
  const { machine, options } = subject;
  const [payloads, errors] = [new Set<string>(), new Set<string>()];
  const watchedEvent = (event: AnyEventObject, run: Run): AnyEventObject =>
    isDefault(subject, { kind: 'event', event }) ? watched(event, event.type, payloads, () => run.isMoving) : event;
  const probe: Subject = {
    machine,
    options: {
      ...options,
      events: (run) => eventsFor(subject, run).map((event) => watchedEvent(event, run)),
      failures: new Proxy({}, { get: (_, slot: string) => options.failures?.[slot] ?? [watched(failure, slot, errors)] }),
    },
  };
  search(new Stepper(probe, []), { ...configured(probe), ...(isShort && { maxStates: 100, maxTimings: 0 }) });
  return { payloads, errors };
}

/** Generic code, such as a formatter, asks any object for these. */
const optionalFields = ['toJSON', 'cause'];

/** @param isCopied whether a listing of the fields is the machine's, as in a spread. It is recorded as `NAME.*`. */
function watched<T extends object>(value: T, name: string, absent: Set<string>, isCopied = (): boolean => false): T {
  const note = (field: string | symbol): void => {
    if (typeof field === 'string' && !(field in value) && !optionalFields.includes(field)) absent.add(`${name}.${field}`);
  };
  return new Proxy(value, {
    get(target, field): unknown {
      note(field);
      return Reflect.get(target, field);
    },
    has(target, field): boolean {
      note(field);
      return field in target;
    },
    ownKeys(target): (string | symbol)[] {
      if (isCopied()) note('*');
      return Reflect.ownKeys(target);
    },
  });
}
