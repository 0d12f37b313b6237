/**
 * Replays the recorded exchanges against a running master (`regent test contract --mesos URL`), ignoring what depends on its agents, flags
 * and history. Without a URL, it uses the embedded master with an agent that differs from the recorded one.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Cluster } from './mesos/cluster.ts';
import { Comparison } from './mesos/comparison.ts';
import { loosely } from './mesos/comparison-mode.ts';
import { readScenario } from './mesos/recordings.ts';
import { Replay } from './mesos/replay.ts';
import { life, protobuf } from './mesos/scenarios.ts';
import { reportLine, reportSkipped, reportTotal } from './report.ts';

const masterUrl = process.env['REGENT_CONTRACT_MESOS'];

describe(`the recorded exchanges on ${masterUrl ?? 'an embedded master with a different agent'}`, () => {
  const exchanges = ['protobuf', 'life', 'faults', 'masters'].flatMap((scenario) => readScenario(scenario));
  let cluster: Cluster | undefined;
  let replay: Replay | undefined;
  let abortReason = '';
  let equal = 0;

  before(async () => {
    if (masterUrl === undefined) cluster = await Cluster.start({ resources: 'cpus:7.5;mem:2048', hostname: 'somewhere.example' });
    replay = new Replay({ url: () => masterUrl ?? cluster?.url ?? '', comparison: new Comparison(), mode: loosely });
    try {
      for (const scenario of [protobuf, life]) await replay.run(scenario);
    } catch (error) {
      abortReason = error instanceof Error ? error.message : String(error);
    }
  });
  after(() => cluster?.end());

  for (const { name } of exchanges) {
    const reason = loosely.skipReason(name);
    test(name, { skip: reason ?? false }, () => {
      const outcome = replay?.outcomes.find((done) => done.name === name);
      assert.ok(outcome !== undefined, `not replayed: ${abortReason}`);
      if (masterUrl !== undefined) reportLine(name, outcome.verdict);
      assert.deepEqual(outcome.verdict.differences, []);
      equal += 1;
    });
  }

  test('every exchange that works on any master was replayed', () => {
    const skipped = exchanges.filter(({ name }) => loosely.skipReason(name) !== undefined);
    if (masterUrl !== undefined) {
      for (const { name } of skipped) reportSkipped(name, loosely.skipReason(name) ?? '');
      reportTotal(
        `${equal} of ${exchanges.length - skipped.length} exchanges of Mesos on ${masterUrl}, ${skipped.length} skipped: ` +
          `${skipped.map(({ name }) => name).join(', ')}`,
      );
    }
    assert.equal(equal, exchanges.length - skipped.length);
    assert.equal(skipped.length, 36);
  });
});
