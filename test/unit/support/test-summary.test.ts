import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { readReport, reporterOptions } from '../../support/runner/steps.ts';
import { formatSummary } from '../../support/runner/summary.ts';

test('the reporter records the time of each file, each failed test, and a file that crashes', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-summary-'));
  const sources = {
    'crashes.test.mjs': 'throw new Error("at import");',
    'fails.test.mjs': `import { describe, test } from 'node:test';
      describe('group', () => {
        test('passes', () => {});
        test('fails', () => { throw new Error('expected'); });
      });`,
    'passes.test.mjs': "import { test } from 'node:test'; test('passes', () => {});",
  };
  for (const [file, source] of Object.entries(sources)) writeFileSync(join(folder.path, file), source);
  const report = join(folder.path, 'report');
  const args = ['--test', '--test-force-exit', ...reporterOptions(report), ...Object.keys(sources)];
  // With this variable, Node would refuse to start a nested run.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  const { status, stdout } = spawnSync(process.execPath, args, { cwd: folder.path, env, encoding: 'utf8' });
  assert.equal(status, 1);
  assert.match(stdout, /✖ fails/);
  const records = readReport(report);
  const timed = records.flatMap((record) => (record.kind === 'file' && record.tookMs > 0 ? record.file : []));
  assert.deepEqual(timed.sort(), Object.keys(sources));
  const failed = records.flatMap((record) =>
    record.kind === 'failure' ? `${record.file}:${record.line} ${record.name}: ${record.reason}` : [],
  );
  assert.deepEqual(failed, ['crashes.test.mjs:1 crashes.test.mjs: test failed', 'fails.test.mjs:4 fails: expected']);
});

test('the summary lists the slowest files, the suites with their times, and the failures last', () => {
  const records = [
    { kind: 'file', file: 'test/cluster/rig/a.test.ts', tookMs: 4_200 },
    { kind: 'file', file: 'test/cluster/rig/b.test.ts', tookMs: 600_000 },
    { kind: 'failure', file: 'test/cluster/rig/b.test.ts', line: 7, name: 'a cell runs', reason: 'Expected:\n  42\n' },
  ] as const;
  const outcomes = [
    { name: 'launcher', ok: true, tookMs: 59_700, records: [] },
    { name: 'rig', ok: false, tookMs: 605_000, records },
    { name: 'lint', ok: false, tookMs: 3_000, records: [] },
  ];
  assert.equal(
    formatSummary(outcomes, 665_000),
    `
== Slowest files
 10:00  test/cluster/rig/b.test.ts
  0:04  test/cluster/rig/a.test.ts

== Suites
          result   min:s
launcher  ok        1:00
rig       FAILED   10:05
lint      FAILED    0:03
total     FAILED   11:05

== Failed
test/cluster/rig/b.test.ts:7  a cell runs
    Expected: 42
lint: see its output above
`,
  );
});

test('the summary of a run that passed has no list of failures', () => {
  assert.match(formatSummary([{ name: 'unit', ok: true, tookMs: 1_000, records: [] }], 1_000), /\ntotal +ok +0:01\n$/);
});
