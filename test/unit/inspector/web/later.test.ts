import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { later } from '#inspector/web/later.ts';

test('a lazy part of the page is loaded once, with retries until it succeeds', async ({ mock }) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  let attempts = 0;
  const load = later(() => (++attempts < 3 ? Promise.reject(new Error('gone')) : Promise.resolve('here')));
  assert.equal(attempts, 0, 'nothing is loaded before the first use');
  const [first, second] = [load(), load()];
  for (let k = 1; k <= 2; k += 1) {
    await turn();
    assert.equal(attempts, k);
    mock.timers.runAll();
  }
  assert.deepEqual([await first, await second, await load(), attempts], ['here', 'here', 'here', 3]);
});
