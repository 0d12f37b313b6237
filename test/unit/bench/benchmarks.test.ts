/** The rules that keep the benchmarks' comparisons fair. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { tableOf } from '../../../bench/everyday/table.ts';
import { fixedWorkload } from '../../../bench/fixed-workload.ts';
import { describeGoal, limits } from '../../../bench/goals.ts';
import { median } from '../../../bench/median.ts';
import { selectParts } from '../../../bench/parts.ts';
import { chooseFollower, isRepaired, type Observation } from '../../../bench/repair-condition.ts';
import { hasRegressed } from '../../../bench/run.ts';

test('the median of an even number of values lies between the middle two', () => {
  assert.deepEqual([[7], [30, 10], [100, 9, 20], [4, 1, 100, 2], []].map(median), [7, 20, 20, 3, Number.NaN]);
});

test('the repair benchmark kills each follower in turn, and never the leader', () => {
  const addresses = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
  for (const leader of addresses)
    assert.deepEqual(
      new Set([0, 1, 2, 3].map((round) => chooseFollower(addresses, leader, round))),
      new Set(addresses.filter((address) => address !== leader)),
    );
  assert.throws(() => chooseFollower(addresses, '10.0.0.9', 0), /no follower/);
});

test('a repair ends when three voters without the killed member all have the new addresses', () => {
  const killed = '10.0.0.1';
  const current = ['10.0.0.2', '10.0.0.3', '10.0.0.11'];
  const table = (addresses: readonly string[]): string => addresses.map((address, index) => `${address}\tdemo-${index}\n`).join('');
  const repaired: Observation = {
    members: current.map((address) => ({ address, isVoter: true })),
    hostsFiles: new Map(current.map((address) => [address, table(current)])),
  };
  const withHosts = (address: string, text: string): Observation => ({
    ...repaired,
    hostsFiles: new Map([...repaired.hostsFiles, [address, text]]),
  });
  assert.ok(isRepaired(repaired, killed));
  assert.ok(!isRepaired(repaired, '10.0.0.11'), 'before the kill takes effect');
  for (const [why, observation] of Object.entries({
    'a member is missing': { ...repaired, members: repaired.members.slice(0, 2) },
    'the new member is a learner': { ...repaired, members: current.map((address) => ({ address, isVoter: address !== '10.0.0.11' })) },
    'the new container has no names': withHosts('10.0.0.11', ''),
    'a survivor lacks the new address': withHosts('10.0.0.2', table(current.slice(0, 2))),
    'a survivor still has the old address': withHosts('10.0.0.3', table([...current, killed])),
  }))
    assert.ok(!isRepaired(observation, killed), why);
});

test('the everyday table compares each job with its own baseline', () => {
  const rows = tableOf({
    plain: { save: [10], status: [1] },
    previous: { save: [90], status: [800] },
    current: { save: [20], status: [100], idleList: [5] },
  });
  const find = (what: string): unknown[] => rows.filter((row) => row.what.startsWith(what)).map(({ figure }) => figure);
  assert.deepEqual(
    [find('Save'), find('`git status`'), find('The listing')],
    [[['everyday.save', 2]], [['everyday.status', 1 / 8]], [undefined]],
  );
});

test('every guard passes the released figure with room for noise, and none is stricter than its goal', () => {
  for (const [name, { released, goal, guard }] of Object.entries(limits)) assert.ok(guard >= (released ?? 0) * 1.05 && guard >= goal, name);
});

test('a missed goal is reported, and only a failed guard or requirement fails the benchmark', () => {
  const row = { what: 'restart', measured: '' };
  const judge = (value: number): unknown[] => [
    describeGoal(['up.restart', value]),
    hasRegressed({ ...row, figure: ['up.restart', value] }),
  ];
  assert.deepEqual([0.7, 0.8, 0.9, Number.NaN].map(judge), [
    ['≤ 0.7 × the script: met (0.70)', false],
    ['≤ 0.7 × the script: missed (0.80)', false],
    ['≤ 0.7 × the script: missed (0.90)', true],
    ['≤ 0.7 × the script: missed (NaN)', true],
  ]);
  assert.deepEqual(
    [1, 0.99, Number.NaN].map((ratio) => hasRegressed({ ...row, ratio, atLeast: 1 })),
    [false, true, true],
  );
});

test('an unknown part is refused, so that a benchmark cannot pass by measuring nothing', () => {
  const parts = new Map(Object.entries({ idle: 1, work: 2, failover: 3 }));
  assert.deepEqual(selectParts(parts, 'failover,idle'), [3, 1]);
  for (const list of ['power-cut', 'idle,wrok', ''])
    assert.throws(() => selectParts(parts, list), /REGENT_BENCH_PARTS takes idle,work,failover/);
});

test("the simulator's yardstick depends on no other code, and its work has not changed", async () => {
  assert.doesNotMatch(readFileSync(join(import.meta.dirname, '../../../bench/fixed-workload.ts'), 'utf8'), /\bimport[ (]/);
  assert.equal(await fixedWorkload(), 13_951);
});
