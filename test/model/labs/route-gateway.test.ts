/** Exhaustive search of the routing lab with gateway faults: the production code keeps every invariant. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { search } from '../../../src/labs/engine/search.ts';
import { protocols } from '../../../src/labs/labs.ts';

const instances = protocols.find(({ name }) => name === 'exposure')?.instances ?? [];
const wanted = instances.filter(({ says }) => says.startsWith('one daemon'));

test('the three one-daemon instances exist', () => assert.equal(wanted.length, 3));

for (const { says, instance } of wanted) {
  test(`${says}: every invariant holds in every state`, () => {
    const found = search(instance);
    assert.equal(found.counterexample, null);
    assert.ok(found.isComplete);
    // The exact count changes with the production statechart. A much lower one would mean that the instance is too restricted.
    assert.ok(found.states > 30_000, `${found.states} states`);
  });
}
