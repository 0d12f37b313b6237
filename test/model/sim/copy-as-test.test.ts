/** A run of the demo, copied as a test, repeats that run. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { simulate } from '#simulate';
import { LiveWorld } from '../../../src/sim/demo/live-world.ts';
import { faults } from '../../../src/sim/faults.ts';
import { Random } from '../../../src/sim/random.ts';

/** Clicks random faults: some before the cluster has formed, some at the same instant, and some that are refused. */
async function clickThrough(seed: number, clicks: number): Promise<LiveWorld> {
  const random = new Random(seed);
  const demo = new LiveWorld({ name: 'demo', seed, size: random.pick([3, 3, 5]), speed: 0 });
  demo.begin();
  // The demo advances in uneven steps, which depend on its speed and its host.
  const wait = async (steps: number): Promise<void> => {
    for (let k = 0; k < steps; k += 1) await demo.pass(random.pick([0.2, 20.37, 203.7, 1_000]));
    await setImmediate();
  };
  await wait(random.pick([0, 3, 20, 20]));
  for (let k = 0; k < clicks; k += 1) {
    demo.strike(random.pick(faults).name);
    await wait(random.pick([0, 1, 5, 30]));
  }
  await wait(40);
  return demo;
}

/** Runs the body of the copied test, and returns its cluster. */
function replay(source: string) {
  const body = source.slice(source.indexOf('  const cluster'), source.lastIndexOf('});'));
  return new (async () => {}).constructor('simulate', `${body} return cluster;`)(simulate);
}

const logOf = ({ story }) => story.slice(-500).map(({ atMs, source, sentence }) => `${atMs} ${source}: ${sentence}`);

for (let seed = 1; seed <= 10; seed += 1) {
  test(`the copy of a demo with random faults passes, and logs the same events at the same times (seed ${seed})`, async (t) => {
    t.mock.timers.enable({ apis: ['Date'], now: 1_800_000_000_000 + seed * 7_919 });
    const demo = await clickThrough(seed, 6);
    const { source } = demo.asTest();
    assert.match(source, /inject\([^]*assert(Path|Stayed)\(/);
    assert.deepEqual(logOf((await replay(source)).world), logOf(demo.simulation), source);
  });
}

test('the copy of a demo without faults asserts how the cluster formed', async () => {
  const { source } = (await clickThrough(1, 0)).asTest();
  assert.match(source, /'container-0', \[\s*'deciding', 'awaitingOffer', 'offered', 'launching', [^\]]*'follower'/);
  await replay(source);
});

test('the copy passes if the demo is paused at a fault, or its daemon is down', async () => {
  const demo = new LiveWorld({ name: 'demo', seed: 7, size: 3, speed: 0 });
  demo.begin();
  await demo.pass(10_000);
  for (const [fault, forMs] of [
    ['rescind', 0],
    ['kill-daemon', 1],
  ] as const) {
    demo.strike(fault);
    await demo.pass(forMs);
    await replay(demo.asTest().source);
  }
});

test('the copied file runs as it is, and fails if a path differs', async () => {
  const demo = new LiveWorld({ name: 'demo', seed: 7, size: 3, speed: 0 });
  demo.begin();
  await demo.pass(10_000);
  demo.strike('kill-leader');
  await demo.pass(15_000);
  const { source } = demo.asTest();
  assert.match(source, /inject\('kill-leader', \{ atMs: 10000,[^]*\[\s*'hostingJupyter', 'lost', 'replacing', [^\]]*'follower'/);
  const { status, stdout } = spawnSync(process.execPath, ['--input-type=module'], { cwd: import.meta.dirname, env: {}, input: source });
  assert.equal(status, 0, String(stdout));
  await assert.rejects(replay(source.replace("'kill-leader', {", "'kill-jupyter', {")), /container-\d did not enter/);
});
