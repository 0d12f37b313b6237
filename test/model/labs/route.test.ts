/** The routing lab's scenarios, and the mutants that the search must detect. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { initialFollowerState, follow, type FollowerInput, type Following } from '../../../src/domain/jupyter/route-follower.ts';
import { parseRoute } from '../../../src/domain/jupyter/jupyter-route.ts';
import { routeMutants } from '../../../src/labs/route/instances.ts';
import { routeScenarios } from '../../../src/labs/route/scenarios.ts';
import { scenarioOf } from '../../../src/labs/engine/replay.ts';
import { play, type Frame } from '../../../src/labs/engine/scenario.ts';
import { search } from '../../../src/labs/engine/search.ts';

function framesOf(name: string): readonly Frame[] {
  const scenario = routeScenarios.find((candidate) => candidate.name === name);
  assert.ok(scenario !== undefined, `there is no scenario ${name}`);
  return play(scenario).frames;
}
const column = (frames: readonly Frame[], node: string, name: string): readonly string[] =>
  frames.map(({ nodes }) => nodes.find((row) => row['node'] === node)?.[name] ?? '');

test('a move closes the route, disconnects the gateways and stops Jupyter, then starts the new Jupyter and opens the route', () => {
  const frames = framesOf('move');
  assert.deepEqual(column(frames, 'infra etcd', 'epoch'), ['1: a', '1: a', '2: closed', '2: closed', '2: closed', '2: closed', '3: b']);
  assert.deepEqual(column(frames, 'daemon', 'what').slice(1), [
    'serving, probingJupyter',
    'gateways: awaitingConfirmation, Jupyter: stopping',
    'gateways: awaitingConfirmation, Jupyter: stopping',
    'gateways: disconnected, Jupyter: stopping',
    'openingRoute',
    'serving, probingJupyter',
  ]);
  assert.deepEqual(column(frames, 'gateway', 'what').slice(3), ['serves a', 'not forwarding', 'not forwarding', 'serves b']);
});

test('a partitioned gateway stops forwarding before its lease expires, and the daemon waits for the expiry', () => {
  const frames = framesOf('silent-gateway');
  assert.deepEqual(column(frames, 'gateway', 'what').slice(3), ['serves a', 'not forwarding', 'not forwarding']);
  assert.deepEqual(column(frames, 'daemon', 'what').slice(3), [
    'gateways: awaitingConfirmation, Jupyter: stopping',
    'gateways: awaitingConfirmation, Jupyter: stopping',
    'gateways: disconnected, Jupyter: stopping',
  ]);
});

test('a daemon resumes from the epoch that its predecessor closed', () => {
  const frames = framesOf('takeover');
  assert.deepEqual(column(frames, 'infra etcd', 'epoch'), ['1: a', '1: a', '2: closed', '2: closed', '3: b']);
  const logged = frames.at(-1)?.moves.flatMap(({ sentences }) => sentences) ?? [];
  assert.ok(logged.indexOf('daemon 2 has stopped Jupyter on a.') < logged.indexOf('daemon 2 has started Jupyter on b.'));
});

test('a timed-out write is refused after the daemon has read the route', () => {
  assert.deepEqual(column(framesOf('late-write'), 'infra etcd', 'epoch'), ['1: a', '1: a', '1: a', '1: a']);
});

for (const scenario of routeScenarios) {
  test(`every invariant holds at every step of ${scenario.name}`, () => {
    assert.deepEqual(
      play(scenario).frames.flatMap(({ broken }) => broken),
      [],
    );
  });
}

/** The search keeps a gateway's clock at 0, which is sound only if `follow` depends on time differences alone. */
test('a gateway behaves the same when all times are shifted', async () => {
  const inputs = fc.constantFrom<FollowerInput>(
    { type: 'time.passed' },
    { type: 'lease.granted', lease: 'L' },
    { type: 'lease.kept', ttlSeconds: 3 },
    { type: 'lease.kept', ttlSeconds: 0 },
    { type: 'key.read', value: '{"epoch":1,"container":"a","address":"a","port":8888}', revision: '1', report: null },
    { type: 'report.taken', lease: 'L', report: { id: 'g', epoch: 0, state: 'closed' } },
    { type: 'report.failed', lease: 'L', why: '' },
    { type: 'proof.answered', proof: { container: 'a', remainingMs: 3_000 } },
    { type: 'ask.failed', why: '' },
    { type: 'watch.ended', why: '' },
  );
  const times = ['roundAtMs', 'askedMs', 'trustedUntilMs', 'reportAtMs', 'provenUntilMs', 'proveAtMs'] as const;
  const moved = (state: Following, byMs: number): Following => ({
    ...state,
    provingSinceMs: state.provingSinceMs === null ? null : state.provingSinceMs + byMs,
    ...Object.fromEntries(times.map((name) => [name, state[name] + byMs])),
  });
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(inputs, fc.nat(2_000)), { maxLength: 40 }),
      fc.integer({ min: -1_000_000, max: 1_000_000 }),
      (all, byMs) => {
        let [here, there, nowMs] = [initialFollowerState('g', 3_000, 0, parseRoute), initialFollowerState('g', 3_000, byMs, parseRoute), 0];
        for (const [input, afterMs] of all) {
          nowMs += afterMs;
          const [one, other] = [follow(here, input, nowMs), follow(there, input, nowMs + byMs)];
          assert.deepEqual(other, { state: moved(one.state, byMs), commands: one.commands });
          [here, there] = [one.state, other.state];
        }
      },
    ),
  );
});

describe('mutants', () => {
  for (const mutant of routeMutants) {
    test(`found: ${mutant.about}`, () => {
      const { counterexample } = search(mutant);
      assert.equal(counterexample?.property, mutant.breaks);
      const broken = play(scenarioOf(mutant, counterexample)).frames.map((frame) => frame.broken.join());
      assert.ok(broken.at(-1)?.startsWith(mutant.breaks));
      assert.ok(broken.every((sentence) => sentence === '' || sentence.startsWith(mutant.breaks)));
    });
  }
});
