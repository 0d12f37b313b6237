import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { test } from 'node:test';
import type { Plan } from '../../../../src/modes/servers/plan/plan.ts';
import { examineShare, requireSuitableShare } from '../../../../src/modes/servers/plan/share-checks.ts';
import { describeError } from '../../../../src/util/output.ts';

const storage = '/srv/site';

/** Returns the warnings of a deploy to hosts on which the share test cannot start. */
async function warningsOf(values: object, record: object | null, skipsTest = false): Promise<string> {
  const listed = ['a', 'b', 'c'].map((label) => ({ server: { label, spawn: () => spawn('false') } }));
  const plan = { fleet: { listed, record }, target: { deployment: { values } } } as unknown as Plan;
  const warnings: string[] = [];
  requireSuitableShare(await examineShare(plan, skipsTest), (message) => warnings.push(message));
  return warnings.join('\n');
}

test('a failed share test stops a new or unfinished deployment, unless it is skipped', async () => {
  for (const record of [null, { state: 'starting', settled: null }]) {
    const refusal = await warningsOf({ storage }, record).catch(describeError);
    assert.match(refusal, /the share could not be tested:\s+\/srv\/site\/share: the test did not finish.*--skip-share-test/s);
    assert.equal(await warningsOf({ storage }, record, true), '');
  }
});

test('a cluster that has data gets only a warning, also after undeploy', async () => {
  for (const state of ['running', 'stopped'])
    assert.match(await warningsOf({ storage }, { state, settled: {} }), /^\/srv\/site\/share: the test did not finish/);
});

test("Regent's own storage is not tested", async () => {
  assert.equal(await warningsOf({}, null), '');
});
