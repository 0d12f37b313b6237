import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdMemberCommands } from '../../../../src/adapters/ssh/etcd-member.ts';
import type { EtcdStart } from '../../../../src/ports/node-shell.ts';
import { node, scriptedPool, signal } from './scripted-pool.ts';

const start = {
  name: 'task',
  initialCluster: 'task=url',
  initialClusterState: 'new',
  clusterToken: 'one',
  heartbeatMs: 50,
  electionMs: 500,
  limits: { quotaMib: 1, heapMib: 1, raftEntries: 1 },
} as EtcdStart;
const python = 'python3 -ISEB /usr/lib/regent/python';

test('the initial members of one cluster share a formation time, and a joining member has none', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: 100 });
  const { pool, calls } = scriptedPool({ 'start-etcd 100': ['{"snapshot":null}'] });
  const member = etcdMemberCommands(pool, 'key');
  const seeds: unknown[] = [];
  for (const change of [{}, { initialClusterState: 'existing', clusterToken: 'other' } as const, {}, { clusterToken: 'two' }]) {
    seeds.push(await member.startEtcd(node, { ...start, ...change }, signal));
    t.mock.timers.tick(1);
  }
  assert.deepEqual(calls, ['start-etcd 100', 'start-etcd', 'start-etcd 100', 'start-etcd 103']);
  assert.deepEqual(seeds, [{ snapshot: null }, null, { snapshot: null }, null]);
});

test("etcd's environment follows the settings for CPUs and quota, and leaves fsync on", async () => {
  const { pool, inputs } = scriptedPool();
  for (const change of [{}, { cpus: 2 }]) await etcdMemberCommands(pool, 'key').startEtcd(node, { ...start, ...change }, signal);
  const settings = inputs.map((input) => input.match(/(NO_FSYNC|GOMAXPROCS|QUOTA_BACKEND_BYTES)=.*/g));
  const quota = `QUOTA_BACKEND_BYTES=${2049 * 1024 ** 2}`;
  assert.deepEqual(settings, [[quota], [quota, 'GOMAXPROCS=2']]);
});

test('a usage record that is neither used nor unused is unknown', async () => {
  const { pool } = scriptedPool({ [`timeout 8 ${python}/regent_etcd_usage.py; true`]: ['used\n', 'unused', 'Traceback'] });
  for (const usage of ['used', 'unused', 'unknown']) assert.equal(await etcdMemberCommands(pool, 'key').readEtcdUsage(node, signal), usage);
});

test('a member catches up before a snapshot, and only a plain file name is restored', async () => {
  const { pool, calls } = scriptedPool({ [`${python}/regent_snapshot.py save 12`]: ['[]'] });
  const member = etcdMemberCommands(pool, 'key');
  await member.saveSnapshot(node, { isUndo: false }, signal);
  await assert.rejects(member.restoreSnapshot(node, 'a; b', signal), /invalid snapshot name/);
  await member.restoreSnapshot(node, 'a-1.db', signal);
  assert.match(calls.join('\n'), /^etcdctl .* get .*\n.* save 12\n.* restore a-1\.db$/);
});
