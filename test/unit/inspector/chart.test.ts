// @tags linux
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { createMachine, setup, type AnyStateMachine } from 'xstate';
import { statechartFiles } from '../../../src/cli/commands/statecharts.ts';
import { allMachines, layoutEngine } from '../../../tools/statecharts.ts';
import { fonts, graphOf, triggerOf, type TransitionRef } from '#inspector/chart/graph.ts';
import { layoutChart, type Box, type Chart } from '#inspector/chart/layout.ts';
import { machineJson } from '#inspector/chart/machine-json.ts';
import { openingOf, type Opening } from '#inspector/chart/opening.ts';
import { isAlong, segmentsOf } from '#inspector/chart/segments.ts';
import { svgOf } from '#inspector/chart/svg.ts';
import { textWidth } from '#inspector/chart/text-width.ts';
import { definitionOf } from '#inspector/definition.ts';
import type { StateDefinition } from '#inspector/feed-format.ts';
import { containerMachine } from '../../../src/machines/containers/container.machine.ts';
import { failoverMachine } from '../../../src/machines/failover/failover.machine.ts';
import { within } from '../../support/deadline.ts';
import { storageMachine } from '../../../src/machines/storage/storage.machine.ts';
import { differences } from '../../../src/cli/generated-files.ts';
import { legibilityOf, type Legibility } from '../../support/legibility.ts';

const machines: AnyStateMachine[] = [];
const charts: Chart[] = [];
before(async () => {
  const engine = layoutEngine();
  machines.push(...(await allMachines()).map(({ machine }) => machine));
  for (const machine of machines) charts.push(await layoutChart(definitionOf(machine), engine));
});

const contains = (outer: Box, inner: Box): boolean =>
  inner.x >= outer.x &&
  inner.y >= outer.y &&
  inner.x + inner.width <= outer.x + outer.width &&
  inner.y + inner.height <= outer.y + outer.height;
const overlap = (a: Box, b: Box): boolean => a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;

test('the generated files in statecharts/ are up to date', async () => {
  assert.deepEqual(differences(await statechartFiles()), [], 'run ./regent statecharts');
});

test("every state lies inside its parent and overlaps neither its siblings nor its parent's text", () => {
  for (const { states } of charts) {
    const byId = new Map(states.map((state) => [state.id, state]));
    for (const state of states) {
      const parent = byId.get(state.parentId ?? '');
      if (parent === undefined) continue;
      assert.ok(contains(parent, state), `${state.id} is inside ${parent.id}`);
      for (const { x, y, width } of parent.lines)
        assert.ok(
          !overlap(state, { x: parent.x + x, y: parent.y + y - fonts.line, width, height: fonts.line }),
          `${state.id} covers the text of ${parent.id}`,
        );
      for (const other of states) {
        if (other.id < state.id && other.parentId === state.parentId) assert.ok(!overlap(state, other), `${state.id} overlaps ${other.id}`);
      }
    }
  }
});

test("a machine with hundreds of states is laid out within seconds, and a long chain is wrapped to a screen's aspect ratio", async () => {
  const ring = (size: number, steps: readonly number[]): AnyStateMachine => {
    const on = (place: number) => Object.fromEntries(steps.map((step) => [`by ${step}`, `s${(step * place + step) % size}`]));
    return createMachine({
      initial: 's0',
      states: Object.fromEntries(Array.from({ length: size }, (_, place) => [`s${place}`, { on: on(place) }])),
    });
  };
  const draw = (machine: AnyStateMachine): Promise<Chart> => layoutChart(definitionOf(machine), layoutEngine(), { isOverview: true });
  const { states } = await within('the layout of 200 states', draw(ring(200, [1, 7])));
  assert.equal(states.filter(({ type }) => type === 'atomic').length, 200);
  // The time of a layout grows with the number of rows that its arrows cross.
  const rows = new Set(states.map(({ y }) => y)).size;
  assert.ok(rows < 50, `${rows} rows`);
  const { width, height } = await draw(ring(121, [1]));
  assert.ok(width / height > 1 && width / height < 2.5, `${width} by ${height}`);
});

test('charts stay within the limits for crossings, overlaps and arrow length, and open at a readable font size', async () => {
  const all = charts.map((chart) => legibilityOf(chart));
  const sum = (of: keyof Legibility): number => all.reduce((total, one) => total + one[of], 0);
  assert.ok(sum('crossings') <= 6 * charts.length, `${sum('crossings')} crossings`);
  assert.ok(sum('overlaps') <= 5, `${sum('overlaps')} overlaps`);
  assert.ok(sum('length') <= 20_000 * charts.length, `total arrow length ${sum('length')}`);
  const engine = layoutEngine();
  for (const machine of machines) {
    const definition = definitionOf(machine);
    const make = (opening: Opening): Promise<Chart> => layoutChart(definition, engine, opening);
    const { labelPx } = legibilityOf(await make(await openingOf(definition, make)));
    assert.ok(labelPx >= 8, `${machine.id} opens at a font size of ${labelPx} px`);
  }
});

test('only arrows with the same source or the same target are merged', async () => {
  const working = { on: { fail: 'failed' } };
  const names = ['a', 'b', 'c', 'd', 'e', 'f'];
  const states = { ...Object.fromEntries(names.map((name) => [name, working])), failed: {} };
  const start = { on: Object.fromEntries(names.map((name) => [name, name])) };
  const definition = definitionOf(createMachine({ id: 'm', initial: 'start', states: { start, ...states } }));
  for (const isOverview of [true, false]) {
    const { edges } = await layoutChart(definition, layoutEngine(), { isOverview });
    const ends = edges.filter(({ target }) => target === 'm.failed').map(({ points }) => JSON.stringify(points.at(-1)));
    assert.equal(ends.length, names.length);
    assert.ok(new Set(ends).size <= 2, `${new Set(ends).size} heads`);
  }
  for (const { edges } of charts) {
    for (const [index, one] of edges.entries()) {
      for (const other of edges.slice(index + 1)) {
        if (one.target === other.target || one.source === other.source) continue;
        for (const a of segmentsOf(one.points))
          for (const b of segmentsOf(other.points)) assert.ok(!isAlong(a, b, 1), `${one.id} runs along ${other.id}`);
      }
    }
  }
});

const mainPathOf = (machine: AnyStateMachine, ...beside: string[]): Promise<Chart> =>
  layoutChart(definitionOf(machine), layoutEngine(), { isOverview: true, besideMainPath: new Set(beside) });
const titlesOf = ({ states }: Chart, parentId: string): string[] =>
  states
    .filter((state) => state.parentId === parentId && state.title !== '')
    .toSorted((a, b) => a.y - b.y)
    .map(({ title }) => title);

test("the failover chart's main path runs straight from top to bottom, and every arrow has a label", async () => {
  const chart = await mainPathOf(failoverMachine);
  const steps = ['resuming', 'serving', 'closingRoute', 'fencingOldJupyter', 'startingJupyter', 'openingRoute', 'confirmingLeader'];
  assert.deepEqual(titlesOf(chart, 'failover'), steps);
  const middles = chart.states.filter(({ depth, title }) => depth === 1 && title !== '').map(({ x, width }) => x + width / 2);
  assert.ok(Math.max(...middles) - Math.min(...middles) < 2, String(middles));
  for (const { id, kind, labelBox } of chart.edges) assert.equal(labelBox === null, kind === 'initial', id);
});

test('a loop of two states starts with its initial state, whichever is declared first', async () => {
  const states = { off: { on: { press: 'on' } }, on: { after: { 1000: 'off' } } };
  assert.deepEqual(titlesOf(await mainPathOf(createMachine({ id: 'm', initial: 'off', states })), 'm'), ['off', 'on']);
  assert.deepEqual(titlesOf(await mainPathOf(createMachine({ id: 'm', initial: 'on', states })), 'm'), ['on', 'off']);
});

test('retries, timeouts and errors are folded and counted, and a side state appears when it is asked for', async () => {
  const machine = createMachine({
    id: 'm',
    initial: 'loading',
    states: {
      loading: { invoke: { src: 'load', onDone: 'ready', onError: 'waiting' }, after: { 5000: 'waiting' } },
      waiting: { after: { 500: 'loading' } },
      ready: { after: { 60_000: 'loading' } },
    },
  });
  const folded = await mainPathOf(machine);
  assert.deepEqual(titlesOf(folded, 'm'), ['loading', 'ready']);
  assert.deepEqual(folded.edges.flatMap(({ label }) => label).sort(), ['after 60 s', 'load done']);
  assert.match(svgOf(folded, ''), /3 side arrows folded/);
  const revealed = await mainPathOf(machine, 'm.waiting');
  assert.deepEqual(titlesOf(revealed, 'm').sort(), ['loading', 'ready', 'waiting']);
  assert.equal(revealed.foldedArrows, 0);
});

test('every title, line and label fits its box', () => {
  for (const { states, edges } of charts) {
    for (const { id, title, lines, width, height } of states) {
      assert.ok(textWidth(title, fonts.title, true) <= width, `${id}: ${title}`);
      for (const line of lines) assert.ok(line.x + line.width <= width && line.y <= height, `${id}: ${line.text}`);
    }
    for (const { id, label, labelBox } of edges)
      for (const line of label) assert.ok(textWidth(line, fonts.label) <= (labelBox?.width ?? 0), `${id}: ${line}`);
  }
});

test('a transition to another state is drawn as an arrow, and any other as a line of text in its state', () => {
  const onBorder = ({ x, y, width, height }: Box, point: { x: number; y: number }): boolean =>
    point.x >= x - 1 && point.x <= x + width + 1 && point.y >= y - 1 && point.y <= y + height + 1;
  for (const [index, { states, edges }] of charts.entries()) {
    const byId = new Map(states.map((state) => [state.id, state]));
    for (const { id, source, target, points } of edges) {
      const from = byId.get(source) ?? assert.fail(source);
      const to = byId.get(target) ?? assert.fail(target);
      assert.ok(points.length >= 2, id);
      assert.ok(
        onBorder(from, points[0] ?? assert.fail()) && onBorder(to, points.at(-1) ?? assert.fail()),
        `${id} goes from its source to its target`,
      );
    }
    const nameOf = (ref: TransitionRef): string => `${ref.source}|${ref.event}|${ref.index}`;
    const arrows = edges.flatMap(({ transitions }) => transitions);
    const withArrow = new Set(arrows.map(nameOf));
    const drawn =
      arrows.length +
      states.flatMap(({ lines }) => lines.filter(({ transition }) => transition !== undefined && !withArrow.has(nameOf(transition))))
        .length;
    const count = (state: StateDefinition): number =>
      state.transitions.reduce((sum, { targets }) => sum + Math.max(1, targets.length), 0) +
      state.states.reduce((sum, child) => sum + count(child), 0);
    assert.equal(drawn, count(definitionOf(machines[index] ?? assert.fail()).root));
  }
});

test("parallel regions are packed, and a transition across a region's border is labelled with its source or target", async () => {
  const region = { initial: 'a', states: { a: { on: { go: 'b', leave: '#outside', cross: '#there' } }, b: {} } };
  const definition = definitionOf(
    createMachine({
      id: 'm',
      initial: 'inside',
      states: {
        inside: {
          type: 'parallel',
          on: { enter: '.r3.b' },
          states: {
            ...Object.fromEntries(Array.from({ length: 8 }, (_, k) => [`r${k}`, region])),
            r9: { initial: 'x', states: { x: {}, y: { id: 'there' } } },
          },
        },
        outside: { id: 'outside', on: { back: '#there' } },
      },
    }),
  );
  const { width, height, states, edges } = await layoutChart(definition, layoutEngine());
  assert.ok(width < 2 * height && height < 2 * width, `${width} × ${height}`);
  const linesOf = (id: string): string[] => states.find((state) => state.id === id)?.lines.map(({ text }) => text) ?? [];
  assert.deepEqual(linesOf('m.inside.r0.a'), ['cross → y']);
  assert.deepEqual(linesOf('m.inside'), ['enter → b']);
  const labels = edges.filter(({ source, target }) => source === 'm.inside' || target === 'm.inside').map(({ label }) => label.join());
  assert.deepEqual(labels.filter((label) => label !== '').sort(), ['a: leave', 'back → y']);
  assert.equal(edges.filter(({ label }) => label[0] === 'go').length, 8);
});

test('a history state shows whether it is deep, and its default target', () => {
  const playing = {
    initial: 'slow',
    states: { slow: {}, fast: {}, back: { type: 'history', target: 'fast' }, deep: { type: 'history', history: 'deep', target: '#m.off' } },
  } as const;
  const definition = definitionOf(
    createMachine({ id: 'm', initial: 'off', states: { off: { on: { go: 'playing.back', deep: 'playing.deep' } }, playing } }),
  );
  const { states, edges } = graphOf(definition);
  assert.deepEqual(
    [...states.values()].filter(({ type }) => type === 'history').map(({ title }) => title),
    ['H  back', 'H*  deep'],
  );
  const arrows = [...edges.values()].map(({ source, target }) => `${source} → ${target}`);
  assert.ok(arrows.includes('m.playing.back → m.playing.fast'), arrows.join('\n'));
  assert.equal(states.get('m.playing.deep')?.lines[0]?.text, 'default → off');
  assert.deepEqual(definitionOf(createMachine(machineJson(definition))).root, definition.root);
});

test('a collapsed state hides its children and becomes the target of their arrows', () => {
  const definition = definitionOf(containerMachine);
  const { states, edges } = graphOf(definition, { collapsed: new Set(['container.alive']) });
  assert.equal(states.get('container.alive')?.isCollapsed, true);
  assert.deepEqual(
    [...states.keys()].filter((id) => id.startsWith('container.alive.') || id === 'provisioning'),
    [],
  );
  assert.ok([...edges.values()].some(({ source, target }) => source === 'container.launching' && target === 'container.alive'));
  for (const { source, target } of edges.values()) assert.ok(states.has(source) && states.has(target));
});

test('a machine survives a round trip through its JSON export', () => {
  // JSON has no implementations, so it holds a constant delay's duration in place of its name, which is part of the event type.
  const structure = (state: StateDefinition): object => ({
    ...state,
    transitions: state.transitions
      .map(({ condition: _condition, guardLabel: _label, ...transition }) =>
        transition.kind === 'after' ? { ...transition, event: `after ${transition.delay}` } : transition,
      )
      .toSorted((a, b) => (a.event < b.event ? -1 : a.event > b.event ? 1 : a.index - b.index)),
    states: state.states.map(structure),
  });
  for (const machine of machines) {
    const definition = definitionOf(machine);
    const again = definitionOf(createMachine(JSON.parse(JSON.stringify(machineJson(definition))) as object));
    assert.deepEqual(structure(again.root), structure(definition.root), definition.machineId);
  }
});

test('a definition has named guards, delays and actions by name, inline ones as source text, and no internal actions of XState', () => {
  const machine = setup({
    types: { context: {} as { n: number } },
    guards: { isReady: () => true },
    delays: { soon: () => 5, later: 2_000 },
    actions: { ring: () => {} },
  }).createMachine({
    id: 'm',
    context: { n: 0 },
    initial: 'a',
    states: {
      a: {
        description: 'where it begins',
        entry: 'ring',
        after: { soon: 'b', later: 'b', 1500: { guard: ({ context }) => context.n > 1, target: 'b' } },
        on: { go: { guard: 'isReady', target: 'b', actions: ['ring', 'ring'] } },
      },
      b: { type: 'final' },
    },
  });
  const a = definitionOf(machine).root.states[0] ?? assert.fail();
  assert.deepEqual(a.entry, ['ring']);
  assert.deepEqual(a.exit, []);
  assert.deepEqual(a.transitions.map((one) => triggerOf(one, [])).sort(), ['after 1.5 s', 'after 2 s', 'after soon', 'go']);
  assert.deepEqual(a.transitions.map(({ guard }) => guard ?? '').sort(), ['', '', 'context.n > 1', 'isReady']);
  assert.deepEqual(a.transitions.find(({ event }) => event === 'go')?.actions, ['ring ×2']);
});

test("a definition's id is the same for the same machine and differs between machines", () => {
  assert.equal(definitionOf(storageMachine).id, definitionOf(storageMachine.provide({})).id);
  assert.notEqual(definitionOf(storageMachine).id, definitionOf(failoverMachine).id);
});

test("a parallel state's event with several targets has an arrow in each region", async () => {
  const region = { initial: 'x', states: { x: { on: { go: 'y' } }, y: {} } };
  const machine = createMachine({
    id: 'm',
    type: 'parallel',
    on: { reset: { target: ['.a.x', '.b.y'] } },
    states: { a: region, b: region },
  });
  const { edges } = await mainPathOf(machine);
  assert.deepEqual(
    edges.flatMap(({ id, label }) => (label[0] === 'reset' ? id : [])),
    ['m.a#any→m.a.x', 'm.b#any→m.b.y'],
  );
});
