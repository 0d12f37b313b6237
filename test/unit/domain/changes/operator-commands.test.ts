import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drain, defaultCommands, undrain } from '../../../../src/domain/changes/operator-commands.ts';

test('draining an agent is idempotent, and undraining reverts it', () => {
  const drained = drain(drain(drain(defaultCommands, 'agent2'), 'agent1'), 'agent2');
  assert.deepEqual(drained, { ...defaultCommands, drained: ['agent1', 'agent2'] });
  assert.deepEqual(undrain(undrain(drained, 'agent1'), 'agent3').drained, ['agent2']);
});
