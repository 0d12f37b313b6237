/** Exhaustive search of the routing lab with daemon faults: the production code keeps every invariant. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { search } from '../../../src/labs/engine/search.ts';
import { protocols } from '../../../src/labs/labs.ts';

const instances = protocols.find(({ name }) => name === 'exposure')?.instances ?? [];
const wanted = instances.filter(({ says }) => says.startsWith('two daemons'));

test('the two-daemon instance exists', () => assert.equal(wanted.length, 1));

for (const { says, instance } of wanted) {
  test(`${says}: every invariant holds in every state`, () => {
    const found = search(instance);
    assert.equal(found.counterexample, null);
    assert.ok(found.isComplete);
    // The exact count changes with the production statechart. A much lower one would mean that the instance is too restricted.
    assert.ok(found.states > 30_000, `${found.states} states`);
  });
}
