import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createJobStore } from '../../../../src/adapters/ssh/jobs.ts';
import { runRules } from '../../../../src/domain/jobs/job.ts';

async function warningsOf(warnings: unknown): Promise<unknown> {
  const reply = { runs: { k: { status: 'succeeded', startedMs: 1, endedMs: 2, warnings } } };
  const store = createJobStore(async () => reply, { secret: () => assert.fail(), replaceSecret: () => assert.fail() });
  const poll = { keys: ['k'], cancelled: [], isProbe: false };
  const { reports } = await store.poll({ taskId: 'a', address: '10.0.0.1' }, poll, new AbortController().signal);
  return Reflect.get(reports.get('k') ?? assert.fail(), 'warnings');
}

test("a run's warnings fit into the ledger, whatever its container reports", async () => {
  assert.deepEqual(await warningsOf(['a\nb', 7, 'c', 'd']), ['a b', 'c']);
  for (const none of [undefined, [], [' '], 'text']) assert.equal(await warningsOf(none), undefined);
  assert.ok(runRules.warnings[0](await warningsOf(['x'.repeat(999), `\0${'😀'.repeat(999)}`])));
});
