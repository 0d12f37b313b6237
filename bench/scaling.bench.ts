/**
 * How the CPU time of decisions scales: `node bench/scaling.bench.ts`. The real statecharts run in the simulator. Exits with 1 if a cost
 * grows faster than the logarithm of the input size.
 */
import { chooseOffers, type PlacementOffer } from '../src/domain/mesos/placement.ts';
import { runHistory } from '../test/model/sim/history.ts';
import { SimWorld } from '../src/sim/world.ts';
import { cost } from './cost.ts';

function print(what: string, figures: string, verdict = ''): void {
  process.stdout.write(`  ${what.padEnd(52)} ${figures.padStart(34)}   ${verdict}\n`);
}

interface Point {
  readonly n: number;
  readonly us: number;
}

/** Checks that the cost grows no faster than log n, from the first point to the last. */
function checkGrowth(what: string, unit: string, points: readonly Point[]): void {
  const [first, last] = [points[0], points.at(-1)];
  if (first === undefined || last === undefined) return;
  const allowed = Math.log2(last.n) / Math.log2(first.n);
  const growth = last.us / first.us;
  for (const { n, us } of points) print(`${what}, n = ${n}`, `${us.toFixed(2)} µs ${unit}`);
  const isMissed = growth > allowed;
  if (isMissed) process.exitCode = 1;
  print(
    `  from ${first.n} to ${last.n}`,
    `grows ${growth.toFixed(2)} ×`,
    `${isMissed ? 'MISSED' : 'reached'}: log n grows ${allowed.toFixed(2)} ×`,
  );
}

/** The time per offer to choose among n offers, each of which must be examined and answered. */
async function placement(): Promise<Point[]> {
  const points: Point[] = [];
  for (const n of [10, 100, 1_000, 10_000]) {
    const offers = Array.from({ length: n }, (_, k): PlacementOffer => ({
      offerId: `o${k}`,
      agentId: `a${(k * 7919) % n}`,
      hostname: 'h',
      cpusMillis: 1_000 + (k % 13),
      memMillis: 1_000_000,
      attributes: {},
    }));
    const rounds = Math.ceil(400_000 / n);
    const once = (): void => void chooseOffers(offers, { cpusMillis: 500, memMillis: 512_000 }, {}, 9);
    for (let k = 0; k < rounds / 4; k += 1) once();
    const { ms } = await cost(() => {
      for (let k = 0; k < rounds; k += 1) once();
    });
    points.push({ n, us: (ms * 1_000) / rounds / n });
  }
  return points;
}

/** The time per event while followers are repeatedly killed and replaced, with offers from n agents. */
async function agents(): Promise<Point[]> {
  const points: Point[] = [];
  for (const n of [10, 100, 1_000]) {
    const world = new SimWorld({ seed: 1, size: 3, agents: n });
    world.startDaemon();
    await world.run(60_000, () => world.isHealthy());
    const before = world.clock.fired;
    const { ms } = await cost(async () => {
      for (let k = 0; k < 12; k += 1) {
        world.kill(world.containers.living.find(({ taskId }) => taskId !== world.leader)?.taskId ?? '');
        await world.run(30_000);
        if (!world.isHealthy()) throw new Error(world.failedCheck() ?? '');
      }
    });
    points.push({ n, us: (ms * 1_000) / (world.clock.fired - before) });
    world.end();
  }
  return points;
}

/** The time per event while n clusters of three form and run on one Mesos, for 20 simulated seconds. */
async function clusters(): Promise<Point[]> {
  const points: Point[] = [];
  for (const n of [10, 50, 200]) {
    const first = new SimWorld({ seed: 1, size: 3, agents: 200, name: 'c0' });
    const all = [
      first,
      ...Array.from({ length: n - 1 }, (_, k) => new SimWorld({ seed: 1, size: 3, agents: 0, name: `c${k + 1}`, beside: first })),
    ];
    const { ms } = await cost(async () => {
      for (const world of all) world.startDaemon();
      await first.run(20_000);
    });
    const missing = all.map((world) => world.violations[0] ?? world.failedCheck()).find((problem) => problem !== null);
    if (missing !== undefined) throw new Error(missing ?? '');
    points.push({ n, us: (ms * 1_000) / first.clock.fired });
    for (const world of all) world.end();
  }
  return points;
}

// Warm up the JIT compiler.
await runHistory({ seed: 1, size: 3 });

checkGrowth('placement: one offer of n', 'an offer', await placement());
checkGrowth('a container replaced among n agents', 'an event', await agents());
checkGrowth('n clusters of three on one Mesos', 'an event', await clusters());

{
  const { ms, value } = await cost(async () => {
    const world = new SimWorld({ seed: 1, size: 9, agents: 1_000 });
    world.startDaemon();
    const formed = await world.run(120_000, () => world.isHealthy());
    const formedMs = world.clock.now();
    world.kill(world.leader ?? '');
    const healed = await world.run(120_000, () => world.isHealthy());
    const healedMs = world.clock.now() - formedMs;
    world.end();
    return { ok: formed && healed && world.violations.length === 0, formedMs, healedMs };
  });
  if (!value.ok) process.exitCode = 1;
  print(
    'nine containers among 1,000 agents',
    `${(value.formedMs / 1_000).toFixed(1)} s to form, ${(value.healedMs / 1_000).toFixed(1)} s to heal`,
    `${value.ok ? 'reached' : 'MISSED'}, in ${ms.toFixed(0)} ms`,
  );
}
