/**
 * Half a day of backups for each seed, with a stand-in for the cluster whose daemons die, freeze and restart. Every seeded run of
 * `./regent test sim` checks the same invariants, but is too short for a backup that hangs.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimBackups } from './backups.ts';
import { Random } from '../../../src/sim/random.ts';
import { isFullRun } from '../../support/extent.ts';

const minuteMs = 60_000;
const faultsUntilMs = 480 * minuteMs;
const endMs = 720 * minuteMs;

async function simulateBackups(seed: number): Promise<{ why: string | null; log: readonly string[] }> {
  const random = new Random(seed);
  const [dead, frozen, violations, log] = [new Set<string>(), new Set<string>(), [] as string[], [] as string[]];
  let [active, count, degradedUntilMs] = ['daemon-1' as string | null, 1, 0];
  const note = (sentence: string): void => void log.push(`${clock.now() / 1000} ${sentence}`);
  const backups: SimBackups = new SimBackups(
    {
      activeDaemon: () => active,
      network: { isDead: (place) => dead.has(place), isFrozen: (place) => frozen.has(place) },
      isHealthy: () => clock.now() >= degradedUntilMs,
      isFaulty: () => clock.now() > 0 && clock.now() < faultsUntilMs,
      log: note,
      violated: (sentence) => violations.push(sentence),
    },
    seed,
  );
  const { clock } = backups;
  const later = (fromMs: number, toMs: number, act: () => unknown): unknown => clock.setTimeout(act, random.int(fromMs, toMs));
  // Some clusters lose their daemon more often than a backup is due.
  const lifeMs = random.pick([2, 20, 200]) * minuteMs;

  function loseDaemon(): void {
    if (clock.now() > faultsUntilMs) return;
    const [place, how] = [active ?? assert.fail(), random.pick(['is killed', 'freezes', 'stops'])];
    note(`${place} ${how}`);
    if (how === 'stops') backups.stopDaemon();
    else (how === 'freezes' ? frozen : dead).add(place);
    if (random.chance(0.1)) degradedUntilMs = clock.now() + random.int(1, 30 * minuteMs);
    later(6_000, 15_000, () => {
      active = `daemon-${++count}`;
      // A daemon that wakes up may act before it learns that it has lost the lease.
      later(1, 2 * minuteMs, () => frozen.delete(place));
      later(3 * minuteMs, 4 * minuteMs, () => dead.add(place));
      later(10_000, lifeMs, loseDaemon);
    });
  }

  later(1, lifeMs, loseDaemon);
  backups.begin(random.pick([1, 10, 30]) * minuteMs, random.pick([0.001, 0.005, 0.02]));
  do await new Promise((resolve) => process.nextTick(resolve));
  while (violations.length === 0 && clock.step(endMs));
  return { why: violations[0] ?? backups.failedCheck(), log };
}

const seedCount = isFullRun ? 1_000 : 30;

test(`a due backup is taken or reported as failed, and the newest one is kept, on ${seedCount} seeds`, async (t) => {
  const counts = { 'is saved': 0, 'restic failed': 0, 'stopped making progress': 0, cancelled: 0, 'deleted expired': 0, 'clock jumps': 0 };
  for (let seed = 1; seed <= seedCount; seed += 1) {
    const { why, log } = await simulateBackups(seed);
    assert.equal(why, null, `seed ${seed}: ${why}\n${log.slice(-30).join('\n')}`);
    for (const what of Object.keys(counts) as (keyof typeof counts)[]) counts[what] += log.filter((line) => line.includes(what)).length;
  }
  assert.ok(!Object.values(counts).includes(0), JSON.stringify(counts));
  t.diagnostic(JSON.stringify(counts));
});
