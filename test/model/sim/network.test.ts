import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Network } from '../../../src/sim/network.ts';
import { Random } from '../../../src/sim/random.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';

test('a frozen place fires its overdue timers in order when it resumes, except those that are cleared by then', () => {
  const clock = new VirtualClock();
  const network = new Network(clock, new Random(1));
  const fired: string[] = [];
  const place = network.clockOf('daemon-1');
  place.setTimeout(() => {
    fired.push('first');
    place.clearTimeout(second);
  }, 10);
  const second = place.setTimeout(() => fired.push('second'), 20);
  place.setTimeout(() => fired.push('third'), 30);
  network.freeze('daemon-1');
  while (clock.step());
  assert.deepEqual(fired, []);
  network.wake('daemon-1');
  while (clock.step());
  assert.deepEqual(fired, ['first', 'third']);
});
