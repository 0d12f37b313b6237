/** The chaos workloads detect lost data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { awaitSuccesses, etcdWorkload, shareWorkload, type WorkloadResult } from '../../../../src/operations/verify/chaos/workloads.ts';
import type { ObservedContainer } from '../../../../src/operations/verify/cluster-view.ts';
import type { ChaosCluster } from '../../../../src/operations/verify/chaos/cluster.ts';
import type { EtcdRegisters } from '../../../../src/ports/etcd-registers.ts';
import { FakeCluster } from './fake-world.ts';

const durationMs = 400;
const containers: readonly ObservedContainer[] = [1, 2, 3].map((k) => ({ id: `id${k}`, taskId: `t${k}`, address: `10.9.0.${k}` }));

async function runWorkload(use: typeof etcdWorkload, world: ChaosCluster): Promise<WorkloadResult> {
  const workload = use({ cluster: world, containers: () => containers, random: Math.random });
  await new Promise((resolve) => setTimeout(resolve, durationMs));
  return workload.stop(containers);
}

/** @param forgets whether to acknowledge the next write but drop it */
function fakeRegisters(forgets: () => boolean): EtcdRegisters {
  const held = new Map<string, string>();
  const write = (key: string, value: string): void => {
    if (!forgets()) held.set(key, value);
  };
  return {
    read: (_, key) => Promise.resolve(held.get(key) ?? null),
    write: (_, key, value) => Promise.resolve(write(key, value)),
    swap(_, key, expected, value) {
      const isAsExpected = (held.get(key) ?? null) === expected;
      if (isAsExpected) write(key, value);
      return Promise.resolve(isAsExpected);
    },
    clear: (_, prefix) => Promise.resolve([...held.keys()].filter((key) => key.startsWith(prefix)).forEach((key) => held.delete(key))),
    close: () => undefined,
  };
}

test('the etcd workload reports a violation only if a write was lost', async () => {
  const { world } = new FakeCluster();
  const good = await runWorkload(etcdWorkload, { ...world, registers: fakeRegisters(() => false) });
  assert.match(good.did, /^\d\d+ operations on 1 keys of etcd$/);
  assert.deepEqual(good.violations, []);
  const bad = await runWorkload(etcdWorkload, { ...world, registers: fakeRegisters(() => Math.random() < 0.5) });
  assert.match(bad.violations.join(), /is not linearizable/);
});

test('the share workload reports acknowledged files that are missing', async () => {
  const cluster = new FakeCluster();
  const { did, violations } = await runWorkload(shareWorkload, cluster.world);
  assert.match(did, /^1 files/);
  assert.deepEqual(
    violations,
    containers.map(({ taskId }) => `${taskId} does not see 1 files that were written: 1`),
  );
});

test('the share workload tells a failed read from lost files, and keeps the evidence', async () => {
  const { world } = new FakeCluster();
  const scripts: string[] = [];
  const exec = async (_: string, [, , script = '']: readonly string[]) => {
    scripts.push(script);
    if (script.includes('cat ')) throw new Error('timed out');
    return { exitCode: 0, stdout: '', stderr: '' };
  };
  const { violations } = await runWorkload(shareWorkload, { ...world, engine: { ...world.engine, exec } });
  assert.match(violations[0] ?? '', /^t1 cannot read \/shared\/notebooks\/chaos-\S+: timed out$/);
  assert.doesNotMatch(scripts.join('\n'), /rm -rf/);
});

test('a workload whose writes no longer succeed is reported, whatever succeeded before', async (t) => {
  const registers = fakeRegisters(() => false);
  const cluster = { ...new FakeCluster().world, registers };
  const workload = etcdWorkload({ cluster, containers: () => containers, random: () => 0.6 });
  t.after(() => workload.stop(containers));
  assert.deepEqual(await awaitSuccesses([workload], 'at first', 60_000), []);
  t.mock.method(registers, 'write', () => Promise.reject(new Error('no leader')));
  assert.deepEqual(await awaitSuccesses([workload], 'at last', 100), ['no write to etcd succeeded within 0.1 s at last']);
});
