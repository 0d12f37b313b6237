import assert from 'node:assert/strict';
import { existsSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { tryRead } from '../../../src/util/files.ts';
import { until } from '../../support/deadline.ts';
import { runSteps, type ScheduledStep } from '../../support/runner/schedule.ts';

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
      [
        step('model', 'background', `${waitForRig} console.error('broken'); process.exitCode = 1`),
        step('unit', 'alone'),
        step('rig', 'shared'),
        step('browser', 'alone'),
      ],
    ],
    (text) => Promise.resolve((printed += text)),
  );
  assert.equal(readFileSync(log, 'utf8'), 'unit rig model browser ');
  assert.deepEqual(
    outcomes.filter(({ ok }) => !ok).map(({ name }) => name),
    ['model (background)'],
  );
  assert.match(printed, /== model \(background\) \(step 3 of 4, at \d+:\d\d\)\nbroken\n\n== browser/);
});

test('an interruption stops every process of the running steps, and starts no further step', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-schedule-'));
  const code = "fs.writeFileSync(process.argv[1], `${child_process.spawn('sleep', ['600']).pid}`)";
  const step = (name: string, mode: ScheduledStep['mode']): ScheduledStep => ({ name, mode, args: ['-e', code, join(folder.path, name)] });
  const interruption = new AbortController();
  const phases = [
    [step('model', 'background'), step('sim', 'background'), step('rig', 'shared'), step('browser', 'alone')],
    [step('hosts', 'alone')],
  ];
  const run = runSteps(phases, () => Promise.resolve(), interruption.signal);
  const pids = await Promise.all(
    ['model', 'rig'].map((name) => until(`${name} runs`, () => tryRead(join(folder.path, name)) || null, 60_000)),
  );
  interruption.abort();
  assert.deepEqual(
    (await run).map(({ ok }) => ok),
    [false, false],
  );
  for (const pid of pids) assert.equal(tryRead(`/proc/${pid}/cmdline`) ?? '', '');
  for (const name of ['sim', 'browser', 'hosts']) assert.ok(!existsSync(join(folder.path, name)), name);
});
