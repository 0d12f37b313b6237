import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SurvivorChoice } from '../../../src/actors/survivor-choice.ts';
import { RegentError } from '../../../src/domain/errors.ts';

const node = (taskId: string) => ({ taskId, address: '' });
const status = (taskId: string, raftIndex: string, leaderId = '0') => ({
  taskId,
  memberId: taskId,
  leaderId,
  raftTerm: '2',
  isLearner: false,
  raftIndex,
});

test('after a recovery timed out, no second survivor is chosen while the first may live', async () => {
  const choice = new SurvivorChoice();
  const both = [node('a'), node('b')];
  assert.equal(choice.choose(both, [status('a', '9'), status('b', '8')])?.taskId, 'a');
  await assert.rejects(choice.recover('a', Promise.reject(new Error('timeout'))));
  assert.throws(() => choice.choose(both, [status('b', '8')]), { code: 'REGENT_ETCD_NOT_YET' });
  assert.equal(choice.choose(both, [status('a', '2', 'a'), status('b', '8')])?.taskId, 'a');
  assert.equal(choice.choose([node('b')], [status('b', '8')])?.taskId, 'b');
});

test('an unfinished recovery is given up only if its container is unreachable', async () => {
  const choice = new SurvivorChoice();
  const both = [node('a'), node('b')];
  await assert.rejects(choice.recover('a', Promise.reject(new Error('timeout'))));
  await choice.abandonUnreachable(both, () => Promise.resolve());
  await choice.abandonUnreachable(both, () => Promise.reject(new RegentError('REGENT_NODE_FAILED', 'exit status 1')));
  assert.throws(() => choice.choose(both, [status('b', '8')]), { code: 'REGENT_ETCD_NOT_YET' });
  await choice.abandonUnreachable(both, () => Promise.reject(new RegentError('REGENT_NODE_UNREACHABLE', 'no SSH connection')));
  assert.equal(choice.choose(both, [status('b', '8')])?.taskId, 'b');
});
