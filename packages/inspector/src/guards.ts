/**
 * What guards said. XState inspects the transition that was taken, and nothing of those whose guards said no
 * (https://github.com/statelyai/xstate/issues/5444).
 */
import type { AnyStateMachine } from 'xstate';
import type { AskedGuard } from './feed-format.ts';

type Guard = (args: { readonly event: object }, params: unknown) => unknown;

/** Guards that are told of one event; a machine may ask the same one again and again. */
export const mostAsked = 20;

/** By the event that they were asked about. */
const answers = new WeakMap<object, AskedGuard[]>();
/** What stands in a machine instead of each guard, by its name. */
const telling = new WeakMap<Guard, Map<string, Guard>>();
const isTelling = new WeakSet<Guard>();
const heard = new WeakSet<object>();

/** Has the named guards of a machine note what they say, for as many inspectors as there are. To the machine they are as before. */
export function hearGuards({ implementations }: AnyStateMachine): void {
  if (heard.has(implementations)) return;
  heard.add(implementations);
  // Read when they are asked: the program may replace them, and they may be inherited.
  const guards = new Proxy(implementations.guards as Readonly<Record<string, Guard>>, {
    get(target, name) {
      const guard = Reflect.get(target, name) as Guard | undefined;
      // Those made of others, such as `and([…])`, ask them by their names. A machine made from another one has what stands there.
      return typeof guard !== 'function' || typeof name !== 'string' || 'check' in guard || isTelling.has(guard)
        ? guard
        : tellingOf(name, guard);
    },
  });
  Object.assign(implementations, { guards });
}

function tellingOf(name: string, guard: Guard): Guard {
  const known = telling.get(guard) ?? new Map<string, Guard>();
  telling.set(guard, known);
  let own = known.get(name);
  if (own === undefined) {
    own = (args, params) => {
      const said = guard(args, params);
      const before = answers.get(args.event) ?? [];
      // A guard may return any value, including a hidden or a cyclic one.
      if (before.length < mostAsked) answers.set(args.event, [...before, { guard: name, said: Boolean(said) }]);
      return said;
    };
    isTelling.add(own);
    known.set(name, own);
  }
  return own;
}

/** In the order in which they were asked about the event. */
export function answersTo(event: object): readonly AskedGuard[] {
  return answers.get(event) ?? [];
}

/** Before the event is dealt with: a program may ask what it could do, and send the same object again. */
export function forgetAnswers(event: object): void {
  answers.delete(event);
}
