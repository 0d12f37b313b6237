import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lab } from '../../../src/cli/commands/lab.ts';
import { screenText } from '../../../src/labs/runner/render.ts';
import { createOutput } from '../../../src/util/output.ts';
import { beginPlay, frameAt, toTheEnd } from '../../../src/labs/engine/player.ts';
import { protocols } from '../../../src/labs/labs.ts';

const silent = createOutput({ json: false, quiet: true, redraw: false }, { write: () => true }, { write: () => true });

test('conflicting lab options are refused', async () => {
  const refused = [
    [{ mutant: 'two-votes', scenario: 'election' }, /--mutant and --scenario cannot be combined/],
    [{ compareEtcd: true, inspect: true }, /--inspect and --compare-etcd cannot be combined/],
    [{ auto: true, free: true }, /--auto and --free cannot be combined/],
  ] as const;
  for (const [options, message] of refused)
    await assert.rejects(lab({ name: 'regent', port: '0', ...options }, silent, ['raft']), { message });
});

test('a 24-row terminal fits the last step of every scenario, including its title', () => {
  for (const scenario of protocols.flatMap(({ scenarios }) => scenarios)) {
    const player = toTheEnd(beginPlay(scenario));
    const lines = screenText(player, [], '', { rows: 24, columns: 160 }).split('\n');
    assert.ok(lines.length <= 24, `${scenario.name}: ${lines.length} lines`);
    assert.ok(lines.some((line) => line.endsWith(frameAt(player).title)));
  }
});

test('a brief counterexample names the violated invariant', async () => {
  let text = '';
  const output = { ...silent, out: (part: string) => void (text += part) };
  await lab({ name: 'regent', port: '0', mutant: 'two-votes', auto: true, brief: true }, output, ['raft']);
  assert.match(text, /Invariant violated: .+\n$/);
});
