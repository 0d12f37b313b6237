/**
 * The CPU time of a simulation run, statecharts included, against a fixed workload. The two take turns, so that the ratio depends little on
 * the machine, and every round repeats the same runs.
 */
import { faults } from '../src/sim/faults.ts';
import { executeSchedule } from '../test/model/sim/history.ts';
import { drawSchedule } from '../test/model/sim/schedule.ts';
import { cost } from './cost.ts';
import { fixedWorkload } from './fixed-workload.ts';
import { median } from './median.ts';
import { spread } from './own-cluster.ts';
import type { Row } from './run.ts';

const rounds = 5;
const seeds = [1, 2, 3, 4, 5, 6];

/** Returns the simulated milliseconds. */
async function simulate(): Promise<number> {
  let virtualMs = 0;
  for (const seed of seeds) {
    const history = await executeSchedule(drawSchedule({ seed, size: 3, among: faults.map(({ name }) => name) }));
    if (!history.ok) throw new Error(`seed ${seed}: ${history.why ?? ''}`);
    virtualMs += history.virtualMs;
  }
  return virtualMs;
}

export default async function simulation(): Promise<readonly Row[]> {
  // Warm up the JIT compiler for both workloads.
  await fixedWorkload();
  const virtualMs = (await simulate()) / seeds.length;
  const fixedMs: number[] = [];
  const runMs: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    fixedMs.push((await cost(fixedWorkload)).ms);
    runMs.push((await cost(simulate)).ms / seeds.length);
  }
  return [
    { what: 'Fixed workload', measured: spread(fixedMs).text },
    { what: 'One simulation run of three containers', measured: spread(runMs).text, ratio: median(fixedMs) / median(runMs) },
    { what: 'Simulated time per second of CPU time', measured: `${(virtualMs / median(runMs)).toFixed(0)} s` },
  ];
}
