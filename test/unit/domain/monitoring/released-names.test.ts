/** The statecharts' ids may change, but not the values that 0.7.0 shows to programs and stores. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodesOf } from '#model-tests';
import { releasedKeys, releasedPath, releasedState } from '../../../../src/domain/monitoring/released-names.ts';
import { clusterMachine } from '../../../../src/machines/cluster/cluster.machine.ts';
import { containerMachine } from '../../../../src/machines/containers/container.machine.ts';
import { eventSchemas } from '../../../../src/machines/shared/event-schemas.ts';
import { mesosSessionMachine } from '../../../../src/machines/mesos/mesos-session.machine.ts';

const released = JSON.parse(readFileSync(join(import.meta.dirname, '../../../fixtures/interfaces/4c919674.charts.json'), 'utf8'));
const charts = { cluster: clusterMachine, container: containerMachine, mesosSession: mesosSessionMachine };
const advice = 'edit the table in src/domain/monitoring/released-names.ts';

for (const [chart, machine] of Object.entries(charts)) {
  const paths = nodesOf(machine).map(({ path }) => path.join('.'));

  test(`${chart} shows every state path of 0.7.0`, () => {
    const shown = paths.map((path) => releasedPath(chart, path));
    assert.deepEqual(
      released.statePaths[chart].filter((path) => !shown.includes(path)),
      [],
      advice,
    );
  });

  test(`every translation of ${chart} belongs to one of its states`, () => {
    const translated = Object.entries(releasedKeys[chart]).flatMap(([parent, keys]) =>
      Object.keys(keys).map((key) => (parent === '' ? key : `${parent}.${key}`)),
    );
    assert.deepEqual(
      translated.filter((path) => !paths.includes(path)),
      [],
      advice,
    );
  });
}

test('`daemon.actor_failed` names each actor as 0.7.0 does', () => {
  const named = nodesOf(clusterMachine)
    .flatMap(({ transitions }) => [...transitions].flatMap(([type, list]) => (type.startsWith('xstate.error.') ? list : [])))
    .flatMap(({ actions }) => actions.filter(({ type }) => type === 'report'))
    .map(({ params }) => params({ context: {}, event: { error: 'a bug' } }))
    .flatMap(({ code, fields }) => (code === 'daemon.actor_failed' ? fields.actor : []));
  assert.deepEqual(
    released.failedActors.filter((actor) => !named.includes(actor)),
    [],
    advice,
  );
});

test('a viewer may send every event of 0.7.0, with the same fields', () => {
  for (const [type, fields] of Object.entries(released.sendableEvents)) {
    const { properties, required } = eventSchemas[type] ?? assert.fail(`${type} is gone`);
    const known = ['type', ...fields.split(' ').filter(Boolean)];
    assert.deepEqual([known.filter((field) => !(field in properties)), required.filter((field) => !known.includes(field))], [[], []], type);
  }
});

test('a state is shown as the paths of all its parallel regions', () => {
  assert.equal(releasedState('cluster', { a: { b: 'c', d: {} }, e: 'f' }), 'a.b.c; a.d; e.f');
  assert.equal(releasedState('container', undefined), '');
});
