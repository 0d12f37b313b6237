import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drain, defaultCommands, parseOperatorCommand, undrain } from '../../../../src/domain/changes/operator-commands.ts';

test('draining an agent is idempotent, and undraining reverts it', () => {
  const drained = drain(drain(drain(defaultCommands, 'agent2'), 'agent1'), 'agent2');
  assert.deepEqual(drained, { ...defaultCommands, drained: ['agent1', 'agent2'] });
  assert.deepEqual(undrain(undrain(drained, 'agent1'), 'agent3').drained, ['agent2']);
});

test('only complete and valid commands are parsed', () => {
  assert.deepEqual(parseOperatorCommand('{"type":"cluster.pause","more":1}'), { type: 'cluster.pause' });
  assert.deepEqual(parseOperatorCommand('{"type":"agent.drain","hostname":"agent1"}'), { type: 'agent.drain', hostname: 'agent1' });
  assert.deepEqual(parseOperatorCommand('{"type":"cluster.scale","size":5}'), { type: 'cluster.scale', size: 5 });
  for (const text of ['2', '10', '3.5', '"5"', 'null'])
    assert.equal(parseOperatorCommand(`{"type":"cluster.scale","size":${text}}`), null, text);
  for (const text of ['', 'null', '{}', '{"type":"cluster.tearDown"}', '{"type":"agent.drain"}', '{"type":"agent.drain","hostname":""}'])
    assert.equal(parseOperatorCommand(text), null, text);
});
