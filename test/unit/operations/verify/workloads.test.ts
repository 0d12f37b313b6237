/** The chaos workloads detect lost data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { awaitSuccesses, etcdWorkload, type WorkloadResult } from '../../../../src/operations/verify/chaos/workloads.ts';
import type { ObservedContainer } from '../../../../src/operations/verify/cluster-view.ts';
import type { ChaosCluster } from '../../../../src/operations/verify/chaos/cluster.ts';
import type { ContainerClient, FileClient } from '../../../../src/operations/verify/chaos/file-clients.ts';
import { applyChange, type Files } from '../../../../src/operations/verify/chaos/file-model.ts';
import { FileWorkload } from '../../../../src/operations/verify/chaos/file-workload.ts';
import type { EtcdRegisters } from '../../../../src/ports/etcd-registers.ts';
import { FakeCluster } from './fake-world.ts';

const durationMs = 400;
const containers: readonly ObservedContainer[] = [1, 2, 3].map((k) => ({ id: `id${k}`, taskId: `t${k}`, address: `10.9.0.${k}` }));

async function runWorkload(world: ChaosCluster): Promise<WorkloadResult> {
  const workload = etcdWorkload({ cluster: world, containers: () => containers, random: Math.random });
  await new Promise((resolve) => setTimeout(resolve, durationMs));
  return workload.stop();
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
  const good = await runWorkload({ ...world, registers: fakeRegisters(() => false) });
  assert.match(good.did, /^\d\d+ operations on 1 keys of etcd$/);
  assert.deepEqual(good.violations, []);
  const bad = await runWorkload({ ...world, registers: fakeRegisters(() => Math.random() < 0.5) });
  assert.match(bad.violations.join(), /is not linearizable/);
});

/** Runs the file workload on one container and Jupyter, until it has an acknowledged change. */
async function runFileWorkload(writer: 'container' | 'jupyter', fault?: 'losesWrites' | 'cannotRead') {
  const directories = new Map<string, Files>();
  let isPurged = false;
  let isStopping = false;
  let counter = 0;
  const client: FileClient = {
    name: 'any',
    reportsOutageAsMissing: false,
    supports: ({ kind }) => kind === 'replace',
    async read(directory, file) {
      if (fault === 'cannotRead' && isStopping) throw new Error('timed out');
      return directories.get(directory)?.get(file) ?? null;
    },
    async change(directory, change) {
      if (fault !== 'losesWrites' || isStopping) directories.set(directory, applyChange(directories.get(directory) ?? new Map(), change));
    },
  };
  const container: ContainerClient = {
    ...client,
    name: 'container',
    makeDirectory: async () => undefined,
    purge: async () => (isPurged = true),
    increment: async () => ++counter,
  };
  const jupyter = { ...client, name: 'jupyter', purgeHistory: async () => undefined };
  const workload = new FileWorkload({ containers: () => [container], jupyter, random: () => (writer === 'container' ? 0 : 0.9) });
  assert.deepEqual(await awaitSuccesses([workload], 'at first', 60_000), []);
  isStopping = true;
  const { violations } = await workload.stop();
  return { violations, isPurged };
}

for (const writer of ['container', 'jupyter'] as const)
  test(`the file workload reports a lost write of the ${writer} client, and then keeps its files`, async () => {
    assert.deepEqual(await runFileWorkload(writer), { violations: [], isPurged: true });
    const { violations, isPurged } = await runFileWorkload(writer, 'losesWrites');
    assert.match(violations.join('\n'), new RegExp(`^lost data in .* as missing instead of .*, after replace by ${writer}`, 'm'));
    assert.equal(isPurged, false);
  });

test('the file workload tells a failed read from lost files, and keeps the evidence', async () => {
  const { violations, isPurged } = await runFileWorkload('container', 'cannotRead');
  assert.match(violations.join('\n'), /^container cannot read files in chaos-files-\S+ after the repair: timed out$/m);
  assert.doesNotMatch(violations.join(), /lost data/);
  assert.equal(isPurged, false);
});

test('a workload whose writes no longer succeed is reported, whatever succeeded before', async (t) => {
  const registers = fakeRegisters(() => false);
  const cluster = { ...new FakeCluster().world, registers };
  const workload = etcdWorkload({ cluster, containers: () => containers, random: () => 0.6 });
  t.after(() => workload.stop());
  assert.deepEqual(await awaitSuccesses([workload], 'at first', 60_000), []);
  t.mock.method(registers, 'write', () => Promise.reject(new Error('no leader')));
  assert.deepEqual(await awaitSuccesses([workload], 'at last', 100), ['no write to etcd succeeded within 0.1 s at last']);
});
