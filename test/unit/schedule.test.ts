import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runSteps, type ScheduledStep } from '../runner/schedule.ts';

test('background steps overlap only the shared steps, and their failures and output are reported', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-schedule-'));
  const log = join(folder.path, 'log');
  const step = (name: string, mode: ScheduledStep['mode'], code = ''): ScheduledStep => ({
    name,
    mode,
    args: ['-e', `${code}; fs.appendFileSync(process.argv[1], '${name} ')`, log],
  });
  const waitForRig = "while (!fs.readFileSync(process.argv[1], 'utf8').includes('rig'));";
  let printed = '';
  const outcomes = await runSteps(
    [
      step('model', 'background', `${waitForRig} console.error('broken'); process.exitCode = 1`),
      step('unit', 'alone'),
      step('rig', 'shared'),
      step('browser', 'alone'),
    ],
    (text) => Promise.resolve((printed += text)),
  );
  assert.equal(readFileSync(log, 'utf8'), 'unit rig model browser ');
  assert.deepEqual(
    outcomes.filter(({ ok }) => !ok).map(({ name }) => name),
    ['model (background)'],
  );
  assert.match(printed, /== model \(background\)\nbroken\n\n== browser/);
});
