import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodesOf } from '#model-tests';
import { releasedKeys, releasedState } from '../../../../src/domain/monitoring/released-names.ts';
import { clusterMachine } from '../../../../src/machines/cluster/cluster.machine.ts';
import { containerMachine } from '../../../../src/machines/containers/container.machine.ts';
import { mesosSessionMachine } from '../../../../src/machines/mesos/mesos-session.machine.ts';

const charts = { cluster: clusterMachine, container: containerMachine, mesosSession: mesosSessionMachine };
const advice = 'edit the table in src/domain/monitoring/released-names.ts';

for (const [chart, machine] of Object.entries(charts)) {
  const paths = nodesOf(machine).map(({ path }) => path.join('.'));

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

test('a state is shown as the paths of all its parallel regions', () => {
  assert.equal(releasedState('cluster', { a: { b: 'c', d: {} }, e: 'f' }), 'a.b.c; a.d; e.f');
  assert.equal(releasedState('container', undefined), '');
});
