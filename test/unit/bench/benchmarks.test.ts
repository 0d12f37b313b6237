/** The rules that keep the benchmarks' comparisons fair. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { compare, comparedRow } from '../../../bench/compare.ts';
import { fixedWorkload } from '../../../bench/fixed-workload.ts';
import { describeVerdict, limits } from '../../../bench/goals.ts';
import { median } from '../../../bench/median.ts';
import { selectParts } from '../../../bench/parts.ts';
import { describeRatio, ratioOf } from '../../../bench/ratio.ts';
import { chooseFollower, isRepaired, type Observation } from '../../../bench/repair-condition.ts';
import { roundsOr } from '../../../bench/rounds.ts';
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

test('the confidence interval has the ranks of the sign test, and reports a confidence below 95 %', () => {
  const ofRanks = (length: number): string => {
    const ranks = Array.from({ length }, (_, k) => length - k);
    return describeRatio(
      ratioOf(
        ranks,
        ranks.map(() => 1),
      ),
    );
  };
  assert.deepEqual([3, 6, 9, 20, 100].map(ofRanks), [
    '2.00 (1.00–3.00, only 75 % confidence)',
    '3.50 (1.00–6.00)',
    '5.00 (2.00–8.00)',
    '10.50 (6.00–15.00)',
    '50.50 (40.00–61.00)',
  ]);
});

test('a comparison with a missing or empty sample is refused', () => {
  assert.throws(() => ratioOf([], []), /every round/);
  assert.throws(() => ratioOf([1], [1, 1]), /every round/);
  for (const sample of [0, Number.NaN]) assert.throws(() => ratioOf([1, sample, 1], [1, 1, 1]), /not a positive number/);
  for (const rounds of ['0', '1.5', 'many', '']) assert.throws(() => roundsOr(6, rounds), /positive integer/);
});

test("a comparison fails only if its whole interval lies beyond the guard, even while the machine's speed changes", () => {
  const baseline = [100, 100, 200, 300, 300, 200, 100, 100, 100];
  const fails = (...factors: number[]): boolean => {
    const samples = baseline.map((ms, round) => ms * (factors[round] ?? Number.NaN));
    return hasRegressed(comparedRow({ what: 'save', limits: 'release.noSlower' }, baseline, samples));
  };
  assert.equal(fails(1, 1.1, 0.9, 8, 1, 1, 0.9, 1.1, 1), false, 'one stall');
  assert.equal(fails(1.3, 1.3, 0.9, 1.3, 1, 1.3, 1.3, 1.1, 1.3), false, 'an interval across the guard');
  assert.equal(fails(1.5, 1.4, 1.6, 0.2, 1.5, 1.5, 1.4, 1.6, 1.5), true, 'a slowdown, with one stall of the baseline');
});

test('the sides alternate in going first, and each keeps its own samples', async () => {
  const order: number[] = [];
  const prepare = async (ms: number) => async () => {
    order.push(ms);
    return { save: ms };
  };
  const [row] = await compare({ subjects: { save: { what: 'Save' } }, rounds: 6, prepare }, [2, 3], () => 'release.noSlower');
  assert.equal(order.join(''), '233223322332');
  assert.deepEqual(row?.cells, ['Save', '2 ms', '3 ms', '1.50 (1.50–1.50)']);
  assert.ok(hasRegressed(row));
});

test('no guard is stricter than its goal', () => {
  for (const [name, own] of Object.entries(limits)) if ('goal' in own && 'guard' in own) assert.ok(own.guard >= own.goal, name);
});

test('a missed goal is reported, and only a failed guard or requirement fails the benchmark', () => {
  const row = { what: 'open', measured: '' };
  const judge = (value: number): unknown[] => [
    describeVerdict(['incidents.open', value]),
    hasRegressed({ ...row, figure: ['incidents.open', value] }),
  ];
  assert.deepEqual([1, 2, 3, Number.NaN].map(judge), [
    ['goal ≤ 1 s: met; guard ≤ 2.5 s: passed', false],
    ['goal ≤ 1 s: missed; guard ≤ 2.5 s: passed', false],
    ['goal ≤ 1 s: missed; guard ≤ 2.5 s: FAILED', true],
    ['goal ≤ 1 s: missed; guard ≤ 2.5 s: FAILED', true],
  ]);
  assert.match(describeVerdict(['release.noSlower', ratioOf([1, 2], [1, 1])]), /passed, but inconclusive$/);
  assert.deepEqual(
    [1, 0.99, Number.NaN].map((ratio) => hasRegressed({ ...row, ratio, atLeast: 1 })),
    [false, true, true],
  );
});

test('an unknown part is refused, so that a benchmark cannot pass by measuring nothing', () => {
  const parts = new Map(Object.entries({ idle: 1, work: 2, failover: 3 }));
  assert.deepEqual(selectParts(parts, 'failover,idle'), [1, 3]);
  assert.deepEqual(selectParts(parts, 'all'), [1, 2, 3]);
  for (const list of ['power-cut', 'idle,wrok', ''])
    assert.throws(() => selectParts(parts, list), /REGENT_BENCH_PARTS takes idle,work,failover/);
});

test("the simulator's yardstick depends on no other code, and its work has not changed", async () => {
  assert.doesNotMatch(readFileSync(join(import.meta.dirname, '../../../bench/fixed-workload.ts'), 'utf8'), /\bimport[ (]/);
  assert.equal(await fixedWorkload(), 13_951);
});

test('a limit with slack allows either its ratio or that many milliseconds more', () => {
  const fails = (plain: number, ms: number) => hasRegressed(comparedRow({ what: 'job', limits: 'everyday.job' }, [plain], [ms]));
  assert.deepEqual([fails(10, 24), fails(10, 26), fails(100, 149), fails(100, 151)], [false, true, false, true]);
});
