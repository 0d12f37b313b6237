import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterStatus } from '../../../../src/domain/monitoring/status.ts';
import { rebalanceFinding } from '../../../../src/domain/notifications/findings.ts';

function findingOf(agents: string, kernelWait?: object) {
  const containers = agents.split(' ').map((agent, k) => ({ taskId: `t${k}`, name: `lab-${k}`, agent }));
  return rebalanceFinding({ size: containers.length, whole: true, containers, kernelWait } as unknown as ClusterStatus);
}

test('rebalancing that is going to end work is announced, and recovers once no agent holds a majority', () => {
  const wait = { taskId: 't1', cause: 'rebalance', kernels: ['make in terminal 1'] };
  assert.partialDeepStrictEqual(findingOf('a b b', { ...wait, timeoutMs: 86_400_000 }).problem, {
    code: 'rebalance.waiting',
    title: 'Rebalancing waits for work on lab-1, and ends it within 24 h',
    detail: 'make in terminal 1',
  });
  assert.deepEqual([findingOf('a b b', wait), findingOf('a b b', { ...wait, cause: 'drain', timeoutMs: 1 })], [{}, {}]);
  assert.equal(findingOf('a b c').recovery?.code, 'rebalance.recovered');
});
