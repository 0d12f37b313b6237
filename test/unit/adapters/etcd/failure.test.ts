import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeEtcdFailure } from '../../../../src/adapters/etcd/cluster.ts';

test("a connection failure is described without times and addresses, and a refusal with etcd's message", () => {
  const described = (message: string): string => describeEtcdFailure(new Error(message));
  assert.equal(
    described('4 DEADLINE_EXCEEDED: Deadline exceeded after 0.7s,LB pick: 0.03s,remote_addr=10.60.0.1:2379'),
    'etcd does not answer: no answer in time',
  );
  assert.equal(
    described('14 UNAVAILABLE: No connection established. Last error: connect ECONNREFUSED 10.60.0.1:2379'),
    'etcd does not answer: no connection (ECONNREFUSED)',
  );
  assert.equal(described('2 UNKNOWN: Received HTTP status code 200'), 'etcd does not answer: the connection ended');
  assert.equal(described('no etcd member is known yet'), 'etcd does not answer: no etcd member is known yet');
  assert.equal(
    described('8 RESOURCE_EXHAUSTED: etcdserver: mvcc: database space exceeded'),
    'etcd refuses: etcdserver: mvcc: database space exceeded',
  );
  assert.equal(described('3 INVALID_ARGUMENT: etcdserver: user name is empty'), 'etcd refuses: etcdserver: user name is empty');
});
