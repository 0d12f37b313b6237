/** The checks that all of Regent's models share: readable event messages, and a generated page of all transitions. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import type { AnyStateMachine } from 'xstate';
import { checkModel, describeModel, type ModelOptions, type Step } from '#model-tests';
import { type EventCode, type EventFields, type RegentEvent } from '../../../src/domain/events/catalog.ts';

/** The event types that end up in the event log. A failure that sends one of them counts as reported. */
const loggedTypes = new Set([
  'decision',
  'service.condemn',
  'session.lost',
  'session.removed',
  'session.failedOver',
  'storage.changed',
  'node.silent',
]);

export function eventsOf({ told }: Step): readonly RegentEvent[] {
  return told.filter(({ type }) => type === 'decision') as unknown as readonly RegentEvent[];
}

/** The fields of each event with this code that the step reported. */
export function fieldsOf<Code extends EventCode>(step: Step, code: Code): readonly EventFields<Code>[] {
  return eventsOf(step).flatMap((event) => (event.code === code ? [event.fields as EventFields<Code>] : []));
}

/** Asserts that each reported message is complete, with no placeholder or missing value. */
function checkMessages(step: Step): void {
  for (const { sentence } of eventsOf(step)) {
    assert.match(sentence, /\S+ \S+/, `"${sentence}" is not a sentence`);
    assert.doesNotMatch(sentence, /undefined|\[object|NaN|\bnull\b|: ?$|\?/, `"${sentence}" has a missing value`);
  }
}

/** The context fields that hold an empty string. They distinguish states, because a message built from an empty field may be incomplete. */
function emptyFields(context: object): readonly string[] {
  return Object.entries(context).flatMap(([field, value]) => (value === '' ? [field] : []));
}

/** The `maxTimings` of the large models, which bounds their running time. */
export const fewTimings = 1;

/** Checks the invariants on the states closest to the start, and on a few random walks. This need not take every transition. */
function describeSmallModel(machine: AnyStateMachine, options: ModelOptions): void {
  test(`${machine.id}: the invariants hold at a small bound`, () => {
    const { counterexamples, states } = checkModel(machine, { ...options, maxStates: 100, walks: { count: 5, length: 80 } });
    assert.deepEqual(counterexamples, []);
    assert.ok(states > 1, 'the search has not left the initial state');
  });
}

/** Registers the model tests of one statechart. */
export function describeStatechart(machine: AnyStateMachine, { shape, laws, ...options }: ModelOptions): void {
  const describe = process.env['REGENT_TEST_SMALL_MODELS'] === '1' ? describeSmallModel : describeModel;
  describe(machine, {
    ends: [],
    spawned: () => [],
    tells: ({ told }) => told.some(({ type }) => loggedTypes.has(type)),
    ...options,
    ...(shape !== undefined && { shape: (context, snapshot) => [shape(context, snapshot), emptyFields(snapshot.context as object)] }),
    laws: { 'reports complete messages': () => checkMessages, ...laws },
    // Skip the page for mutants. Any change shows on it, which would hide whether an invariant catches the mutant.
    ...(process.env['REGENT_MUTANT'] === undefined && {
      page: {
        file: join(import.meta.dirname, 'pages', `${machine.id}.md`),
        isRenewed: process.env['REGENT_UPDATE'] === '1',
        by: 'REGENT_UPDATE=1 ./regent test model',
        listsDelays: true,
        sayEvent: (event) => (event.type === 'decision' ? `reports ${String(event['code'])}` : null),
      },
    }),
  });
}
