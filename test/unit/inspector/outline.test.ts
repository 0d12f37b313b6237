/** The initial view of a statechart: its outline, or its folded states. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMachine } from 'xstate';
import { layoutChart } from '#inspector/chart/layout.ts';
import { openingOf, revealing, statesMatching } from '#inspector/chart/opening.ts';
import { outlineChart } from '#inspector/chart/outline.ts';
import { passedIn, withFired } from '#inspector/chart/passed.ts';
import { isOverlapping, isThrough, segmentsOf } from '#inspector/chart/segments.ts';
import { keyOf, pathTo, statesIn } from '#inspector/chart/tree.ts';
import { definitionOf } from '#inspector/definition.ts';
import type { MachineDefinition } from '#inspector/feed-format.ts';
import { layoutEngine } from '../../../tools/statecharts.ts';
import { outlineOf } from '../../../src/inspector/web/outlines.ts';
import { clusterMachine } from '../../../src/machines/cluster/cluster.machine.ts';
import { containerMachine } from '../../../src/machines/containers/container.machine.ts';
import { failoverMachine } from '../../../src/machines/failover/failover.machine.ts';

const container = definitionOf(containerMachine);
const failover = definitionOf(failoverMachine);
const cluster = definitionOf(clusterMachine);

const advice = 'place the states in src/inspector/web/outlines.ts, and list the main path in test/unit/inspector/outline.test.ts';
const move = 'move a state in src/inspector/web/outlines.ts';

const activeAt = ({ root }: MachineDefinition, id: string): Set<string> => new Set(pathTo(root, id).map((state) => state.id));
const chartAt = (definition: MachineDefinition, id: string) =>
  outlineChart(definition, outlineOf(definition) ?? assert.fail('no outline'), activeAt(definition, id));

test('the container chart shows the lifecycle in order, joined by labelled arrows', () => {
  const { states, edges } = chartAt(container, 'follower') ?? assert.fail();
  const titles = new Map(states.map(({ id, title }) => [id, title]));
  const arrows = edges.map(({ source, target, label }) => `${titles.get(source)} ${label.join(' ')} ${titles.get(target)}`);
  for (const arrow of [
    'awaitingOffer offer.assigned offered',
    'offered recordIntent done launching',
    'launching task.changed [isRunning] provisioning',
    'savingHostKey recordPinned done joiningEtcd',
    'joiningEtcd member.joined follower',
    'follower leader.gained promoting',
    'promoting jupyter.exposed hostingJupyter',
    'alive task.changed [isTerminalUnreachableOrUnknown] lost',
    'lost always replacing',
    'replacing cleanUp done awaitingOffer',
  ])
    assert.ok(arrows.includes(arrow), `${arrow} is missing: ${advice}. The arrows are:\n${arrows.join('\n')}`);
  const order = ['offered', 'launching', 'joiningEtcd', 'leader', 'hostingJupyter', 'lost'];
  const read = states.filter(({ title }) => order.includes(title)).toSorted((a, b) => a.y - b.y || a.x - b.x);
  assert.deepEqual(
    read.map(({ title }) => title),
    order,
    advice,
  );
});

test('whichever state of a container, a failover or a serving cluster is active, it is drawn, and no arrow runs through a state', () => {
  const serving = pathTo(cluster.root, 'cluster.managing').at(-1) ?? assert.fail();
  for (const [definition, part] of [
    [container, container.root],
    [failover, failover.root],
    [cluster, serving],
  ] as const) {
    for (const { id } of statesIn(part).filter(({ states }) => states.length === 0)) {
      const { states, edges } = chartAt(definition, id) ?? assert.fail(`${id} has no place: add it to src/inspector/web/outlines.ts`);
      assert.ok(
        states.some((state) => state.id === id),
        id,
      );
      const leaves = states.filter((state) => !states.some(({ parentId }) => parentId === state.id));
      for (const { id: arrow, points, labelBox } of edges) {
        assert.ok(points.length >= 2 && labelBox !== null, arrow);
        for (const leaf of leaves) {
          assert.ok(
            !segmentsOf(points).some((segment) => isThrough(segment, leaf, 0)),
            `in ${id}, ${arrow} runs through ${leaf.id}: ${move}`,
          );
          assert.ok(!isOverlapping(labelBox, leaf), `in ${id}, the label of ${arrow} covers ${leaf.id}: ${move}`);
        }
      }
    }
  }
});

test('a machine without an outline folds inactive states, and never active ones', async () => {
  const steps = Object.fromEntries(Array.from({ length: 8 }, (_, k) => [`s${k}`, { on: { next: `s${(k + 1) % 8}` } }]));
  const phases = Array.from({ length: 4 }, (_, k) => [`p${k}`, { initial: 's0', states: steps, on: { skip: `p${(k + 1) % 4}` } }] as const);
  const definition = definitionOf(createMachine({ id: 'm', initial: 'p0', states: Object.fromEntries(phases) }));
  const engine = layoutEngine();
  const opening = await openingOf(definition, (tried) => layoutChart(definition, engine, tried), activeAt(definition, 'm.p2.s3'));
  assert.deepEqual([...opening.collapsed], ['m.p0', 'm.p1', 'm.p3']);
  assert.deepEqual([...revealing(definition, opening, 'm.p3.s0').collapsed], ['m.p0', 'm.p1']);
});

test('the search finds folded states, however their names are spelled, and events', () => {
  assert.deepEqual(statesMatching(container, 'catching up'), ['container.alive.joiningEtcd.catchingUp']);
  assert.deepEqual(statesMatching(container, 'Hosting-Jupyter'), ['container.alive.member.leader.hostingJupyter']);
  assert.deepEqual(statesMatching(container, 'offer.assigned'), ['container.awaitingOffer']);
  assert.deepEqual(statesMatching(container, ' '), []);
});

test('a folded state is numbered once, however many of its states were passed', () => {
  const chart = chartAt(failover, 'failover.openingRoute') ?? assert.fail();
  const trail = ['closingRoute.writing', 'closingRoute.closed', 'startingJupyter.starting', 'startingJupyter.started', 'openingRoute'];
  const states = trail.map((path) => pathTo(failover.root, `failover.${path}`).at(-1) ?? assert.fail(path));
  assert.deepEqual(
    passedIn(chart, failover, states).map(({ title }) => title),
    ['closingRoute', 'startingJupyter', 'openingRoute'],
  );
});

test('of the events on an arrow, the one that fired is marked, even if the label had no room for it', () => {
  const chart = chartAt(failover, 'failover.openingRoute') ?? assert.fail();
  for (const event of ['leader.changed', 'container.gone', 'jupyter.died']) {
    const { edges } = withFired(chart, failover, [keyOf('failover.serving', { event, index: 0 })]);
    const marked = edges.flatMap(({ label, firedLines = [] }) => firedLines.map((line) => label[line]?.split(/[ ,]/)[0]));
    assert.deepEqual(marked, [event]);
  }
});
