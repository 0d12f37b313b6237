/** What the page draws and lists, compared with what XState does, on generated machines. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { and, createMachine, getMicrosteps, not, or, stateIn, type AnyMachineSnapshot, type AnyStateMachine } from 'xstate';
import { layoutChart } from '#inspector/chart/layout.ts';
import { arrowsIn } from '#inspector/chart/main-path.ts';
import { isOverlapping } from '#inspector/chart/segments.ts';
import { keyOf, pathTo, statesIn } from '#inspector/chart/tree.ts';
import { definitionOf } from '#inspector/definition.ts';
import { Store } from '#inspector/web/model/store.ts';
import { activeStates, possibleNext } from '#inspector/web/model/waiting.ts';
import { layoutEngine } from '../../../tools/statecharts.ts';
import { law } from '../../support/laws.ts';
import { manualClock, run, watch } from './parts.ts';

const descriptors = ['a', 'b', 'job.done', 'job.*', '*'];
const events = ['a', 'b', 'job.done', 'job.other', 'other'];

/** Builds a machine from a list of choices. Each transition has one action, whose name is the transition's key. */
function machineOf(choices: readonly number[], hasOpaqueGuards: boolean): AnyStateMachine {
  let next = 0;
  const below = (limit: number): number => (choices[next++ % choices.length] ?? 0) % limit;
  const pick = <T>(items: readonly T[]): T => items[below(items.length)] as T;
  const all: { path: string[]; config: Record<string, unknown>; later: string | null }[] = [];
  const stateOf = (path: string[], later: string | null): object => {
    const config: Record<string, unknown> = {};
    all.push({ path, config, later });
    const count = path.length === 0 ? 2 + below(3) : path.length < 3 && below(2) === 1 ? 2 : 0;
    if (count === 0) return config;
    const isParallel = below(3) === 1;
    const children = Array.from({ length: count }, (_, k) => [
      `s${k}`,
      stateOf([...path, `s${k}`], isParallel || k + 1 === count ? null : `s${k + 1}`),
    ]);
    return Object.assign(config, isParallel ? { type: 'parallel' } : { initial: 's0' }, { states: Object.fromEntries(children) });
  };
  const root = stateOf([], null);
  const idOf = (path: readonly string[]): string => ['m', ...path].join('.');
  const anyPath = (): string[] => pick(all.slice(1)).path;
  const guards: Record<string, unknown> = {};
  const guardOf = (depth: number): never =>
    pick<() => unknown>([
      () => stateIn(`#${idOf(anyPath())}`),
      () => stateIn(anyPath().join('.')),
      () => stateIn(anyPath().reduceRight<never>((inner, key) => (inner === null ? key : { [key]: inner }) as never, null as never)),
      () => {
        const name = `guard${next}`;
        guards[name] = stateIn(`#${idOf(anyPath())}`);
        return name;
      },
      ...(hasOpaqueGuards
        ? [
            () =>
              ({ event }: { event: { flag?: boolean } }) =>
                event.flag === true,
          ]
        : []),
      ...(depth > 1 ? [] : [() => not(guardOf(depth + 1)), () => pick([and, or])([guardOf(depth + 1), guardOf(depth + 1)])]),
    ])() as never;
  for (const { path, config, later } of all) {
    const transitionOf = (event: string, index: number): object => ({
      actions: keyOf(idOf(path), { event, index }),
      ...(below(2) === 1 && { guard: guardOf(0) }),
      ...(below(5) > 0 && { target: `#${idOf(anyPath())}`, reenter: below(4) === 1 }),
    });
    const handled = Array.from({ length: below(3) }, () => pick(descriptors));
    config['on'] = Object.fromEntries(
      handled.map((event) => [event, Array.from({ length: 1 + below(2) }, (_, k) => transitionOf(event, k))]),
    );
    // An eventless transition leads only to a later sibling, so that no macrostep is endless.
    if (later !== null && below(5) === 1)
      config['always'] = { target: later, actions: keyOf(idOf(path), { event: '', index: 0 }), guard: guardOf(0) };
  }
  return createMachine({ ...root, id: 'm', options: { maxIterations: 100 } }, { guards: guards as never });
}

const choices = fc.noShrink(fc.noBias(fc.array(fc.nat(839), { minLength: 300, maxLength: 300 })));
const sent = fc.array(fc.record({ type: fc.constantFrom(...events), flag: fc.boolean() }), { maxLength: 8 });
const microsteps = (machine: AnyStateMachine, snapshot: AnyMachineSnapshot, event: object) =>
  getMicrosteps(machine, snapshot, event as never).map(([after, actions]) => ({
    value: after.value as unknown,
    keys: actions.map(({ type }) => type),
  }));

law(
  'the active states, the possible transitions, those taken and the states passed are those of XState',
  fc.property(choices, fc.boolean(), sent, (list, hasOpaqueGuards, toSend) => {
    const machine = machineOf(list, hasOpaqueGuards);
    const definition = definitionOf(machine);
    const clock = manualClock();
    const watched = watch(clock);
    const actor = run(machine, watched, clock);
    const store = new Store(new Map([[definition.id, definition]]));
    const shown = () => {
      for (const event of watched.events.splice(0)) store.add(event);
      return store.stateAt(actor.sessionId, store.last) ?? assert.fail();
    };
    for (const event of toSend) {
      const snapshot = actor.getSnapshot() as AnyMachineSnapshot;
      fc.pre(snapshot.status === 'active');
      const active = activeStates(definition, shown().snapshot.value).map(({ id }) => id);
      assert.deepEqual(new Set(active), new Set(snapshot._nodes.map(({ id }) => id)));

      const listed = new Set(
        possibleNext(definition, shown()).flatMap(({ state, transition }) =>
          transition.kind === 'always' ? [] : keyOf(state.id, transition),
        ),
      );
      const real = new Set(
        events.flatMap((type) => [true, false].flatMap((flag) => microsteps(machine, snapshot, { type, flag })[0]?.keys ?? [])),
      );
      if (hasOpaqueGuards) assert.deepEqual(real.difference(listed), new Set());
      else assert.deepEqual(listed, real);

      const steps = microsteps(machine, snapshot, event);
      const before = store.last;
      actor.send(event as never);
      assert.deepEqual(
        shown().last?.taken?.map((taken) => keyOf(taken.source, taken)),
        steps.flatMap(({ keys }) => keys),
      );
      const values = [snapshot.value, ...steps.map(({ value }) => value)].map((value) => JSON.stringify(value));
      const visits = [...store.visits(actor.sessionId, store.last)].filter(({ position }) => position > before).reverse();
      assert.deepEqual(
        visits.map(({ value }) => value),
        values.filter((value, index) => index > 0 && value !== values[index - 1]).map((value) => JSON.parse(value)),
      );
    }
  }),
);

const engine = layoutEngine();
law(
  'every transition is drawn or counted as folded, every arrow is labelled, no label covers a state, and the initial state is first',
  fc.property(choices, fc.boolean(), async (list, isMainPath) => {
    const definition = definitionOf(machineOf(list, true));
    const { root } = definition;
    const { states, edges, foldedArrows } = await layoutChart(
      definition,
      engine,
      isMainPath ? { isOverview: true, besideMainPath: new Set() } : {},
    );
    const drawn = new Set(
      states.flatMap(({ lines }) => lines.flatMap(({ transition }) => (transition ? keyOf(transition.source, transition) : []))),
    );
    const isWithin = (id: string, box: string): boolean => pathTo(root, id).some((state) => state.id === box);
    for (const { id, source, target, transitions, label, labelBox, points } of edges) {
      const [from, to] = [source, target].map((end) => states.find((state) => state.id === end) ?? assert.fail(end));
      for (const [box, point] of [
        [from, points[0]],
        [to, points.at(-1)],
      ] as const)
        assert.ok(box && point && isOverlapping(box, { x: point.x - 2, y: point.y - 2, width: 4, height: 4 }), `${id} touches its ends`);
      for (const ref of transitions) {
        drawn.add(keyOf(ref.source, ref));
        const real = pathTo(root, ref.source)
          .at(-1)
          ?.transitions.find(({ event, index }) => event === ref.event && index === ref.index);
        assert.ok(isWithin(ref.source, source) || source === `${ref.source}#any`, id);
        assert.ok(
          real?.targets.some((one) => isWithin(one, target)),
          id,
        );
      }
      if (transitions.length === 0) continue;
      assert.ok(label.length > 0 && labelBox !== null, id);
      for (const state of states)
        if (state.parentId === from?.parentId) assert.ok(!isOverlapping(labelBox, state), `${id} covers ${state.id}`);
    }
    const leaving = statesIn(root).flatMap(({ id, transitions }) =>
      transitions.filter(({ targets }) => targets.some((to) => to !== id)).map((one) => keyOf(id, one)),
    );
    assert.equal(leaving.filter((key) => drawn.has(key)).length + foldedArrows, arrowsIn(root));
    for (const { id, initial } of statesIn(root)) {
      const children = states.filter(({ parentId, type }) => parentId === id && type !== 'initial' && type !== 'any');
      const first = children.find((child) => child.id === initial);
      if (first === undefined) continue;
      assert.ok(
        children.every(({ y, height }) => first.y < y + height) || children.every(({ x, width }) => first.x < x + width),
        `${first.id} is first`,
      );
    }
  }),
  0.12,
);
