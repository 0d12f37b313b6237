import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { ClusterView } from '../../../../src/operations/verify/cluster-view.ts';
import { Probes } from '../../../../src/operations/verify/probes.ts';
import { conditionTitles } from '../../../../src/operations/verify/titles.ts';
import { runVerification } from '../../../../src/operations/verify/verification.ts';
import { limits } from '../../../../src/machines/shared/limits.ts';
import { FakeCluster } from './fake-world.ts';

const onlyC1 = { isOverSsh: false, skipped: Object.keys(conditionTitles).filter((id) => id !== 'C1') };

test('verify names each container whose etcd waits for a CPU above the limit, with the figure', async () => {
  const cluster = new FakeCluster();
  const waits: Readonly<Record<string, string>> = { id1: `${limits.starvedMsPerS}\n`, id2: `${limits.starvedMsPerS + 1}\n`, id3: '' };
  cluster.answer = (id, script) =>
    Promise.resolve({ exitCode: 0, stdout: script.includes('etcd-waits') ? (waits[id] ?? '') : '', stderr: '' });
  const [warning, ...more] = (await runVerification(cluster.world, onlyC1)).starved;
  assert.match(warning ?? '', new RegExp(`^etcd in t2 is CPU-starved .* ${limits.starvedMsPerS + 1} ms per second`));
  assert.deepEqual(more, []);
});

test("the mode's warnings come before those about stale processes, and neither fails the report", async () => {
  const cluster = new FakeCluster();
  cluster.answer = (id, script) =>
    Promise.resolve({ exitCode: 0, stdout: id === 'id3' && script.includes('stale_mount') ? 'process 7\n' : '', stderr: '' });
  const { ok, conditions, warnings } = await runVerification(cluster.world, { ...onlyC1, warnings: ['one replica'] });
  assert.deepEqual([ok, conditions.map(({ id }) => id), warnings], [true, ['C1'], ['one replica', 't3: process 7; restart it']]);
});

test("a mode's extra probe counts for its condition, and can fail the report", async () => {
  const { world } = new FakeCluster();
  const extra = new Probes();
  extra.check(false, 'host-2 is down');
  const [plain = assert.fail()] = (await runVerification(world, onlyC1)).conditions;
  const { ok, conditions } = await runVerification(world, { ...onlyC1, extraProbes: { C1: extra } });
  assert.deepEqual([ok, conditions[0]?.probes, conditions[0]?.failed], [false, plain.probes + 1, ['host-2 is down']]);
});

test('over SSH, the probes for warnings start only after the conditions', async () => {
  const { world } = new FakeCluster();
  let active = 0;
  let peak = 0;
  const exec: typeof world.engine.exec = async (...args) => {
    if (args[1].join().includes('ip -4')) peak = Math.max(peak, (active += 1));
    await new Promise(setImmediate);
    if (args[1].join().includes('ip -4')) active -= 1;
    return world.engine.exec(...args);
  };
  await runVerification({ ...world, engine: { ...world.engine, exec } }, { ...onlyC1, isOverSsh: true });
  assert.equal(peak, world.size);
});

test('probes that the load of verify itself delays by more than 4 s still pass', async (context) => {
  const { world } = new FakeCluster();
  const lateMs = 4_500;
  const busy: ClusterView = {
    ...world,
    engine: {
      ...world.engine,
      exec: (id, argv, options) =>
        (options?.timeoutMs ?? Infinity) < lateMs ? Promise.reject(new Error('timed out')) : world.engine.exec(id, argv, options),
    },
  };
  context.mock.method(world.outside, 'ask', async (path: string, { signal }: { signal?: AbortSignal } = {}) => {
    if (path === '/.regent/health') await delay(lateMs, undefined, { signal });
    return Response.json({ state: 'open' });
  });
  const { conditions } = await runVerification(busy, { isOverSsh: false, skipped: ['C2', 'C3', 'C5', 'C6', 'C9'] });
  const timeouts = conditions.flatMap(({ failed }) => failed).filter((message) => /timed out|no answer/.test(message));
  assert.deepEqual(timeouts, []);
  assert.equal(conditions.find(({ id }) => id === 'C8')?.ok, true);
});
