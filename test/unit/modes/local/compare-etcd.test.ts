// @tags portable
/** Compares a leader kill in the Raft lab with one in a cluster, using the fake cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareEtcd, comparisonText, firstLeaderKill } from '../../../../src/modes/local/chaos/compare-etcd.ts';
import type { Scenario } from '../../../../src/labs/engine/scenario.ts';
import { protocols } from '../../../../src/labs/labs.ts';
import { FakeCluster } from '../../operations/verify/fake-world.ts';

const scenario = (name: string): Scenario => {
  const found = protocols.flatMap(({ scenarios }) => scenarios).find((candidate) => candidate.name === name);
  assert.ok(found !== undefined);
  return found;
};

test('the election kills C, which leads term 1, and B leads term 2; a log repair kills no leader', () => {
  assert.deepEqual(firstLeaderKill(scenario('election')), { before: { leader: 'C', term: '1' }, after: { leader: 'B', term: '2' } });
  assert.equal(firstLeaderKill(scenario('log-repair')), null);
});

test("the leader's container is killed, and the next leader is reported with its term and the election time", async () => {
  const cluster = new FakeCluster();
  const killed: string[] = [];
  cluster.onKill = (id) => {
    killed.push(id);
    cluster.containers = cluster.containers.filter((container) => container.id !== id);
  };
  const [leader, successor] = cluster.containers;
  const lab = firstLeaderKill(scenario('election'));
  assert.ok(lab !== null);
  const comparison = await compareEtcd(cluster.world, lab, 5_000);
  assert.deepEqual(killed, [leader?.id]);
  assert.equal(comparison.etcd.before.leader, leader?.taskId);
  assert.equal(comparison.etcd.after.leader, successor?.taskId);
  assert.match(comparisonText(comparison), /after +B leads term 2 +t2 leads term \d+, seen \d+ ms after the kill/);
});

test('the comparison fails if etcd elects no leader in time', async () => {
  const cluster = new FakeCluster();
  cluster.onKill = () => {
    cluster.containers = [];
  };
  const lab = firstLeaderKill(scenario('election'));
  assert.ok(lab !== null);
  await assert.rejects(compareEtcd(cluster.world, lab, 100), /etcd elected no other leader within 0\.1 s of the kill/);
});
