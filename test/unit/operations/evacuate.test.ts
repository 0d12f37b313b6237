/** The evacuation of all containers before an upgrade stops the cluster. The statechart's own cases are in its model. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { LostVariable, SavedKernels } from '../../../src/domain/jupyter/kernels.ts';
import { clusterEvacuation, type Supervisor } from '../../../src/operations/evacuate.ts';
import type { KernelWaitRequest } from '../../../src/operations/kernel-wait.ts';
import { createOutput } from '../../../src/util/output.ts';
import { until } from '../../support/deadline.ts';

/** A container with one kernel, whose notebook has the container's name. */
function container(id: string, busy: boolean, result: Partial<SavedKernels> = {}) {
  const self = {
    busy,
    saves: 0,
    node: { taskId: id, address: '' },
    listKernels: () => Promise.resolve([{ id, notebook: `${id}.ipynb`, busy: self.busy }]),
    saveKernels: () => ((self.saves += 1), Promise.resolve({ saved: [id], failed: [], ...result })),
  };
  return self;
}

function evacuationOf(supervisors: readonly Supervisor[], wait: KernelWaitRequest = {}) {
  const lines: string[] = [];
  const lost: LostVariable[] = [];
  const stream = { write: (line: string) => lines.push(line) };
  const output = { ...createOutput({ json: false, quiet: false, redraw: false }, stream, stream), noteLost: lost.push.bind(lost) };
  return { ...clusterEvacuation(() => Promise.resolve(supervisors), wait, output), printed: () => lines.join(''), lost };
}

describe('the evacuation of a cluster', { concurrency: true }, () => {
  test('names a busy kernel and waits for it, and then finds the work that has started elsewhere', async () => {
    const [a, b] = [container('a', true), container('b', false)];
    const cluster = evacuationOf([a, b]);
    const evacuated = cluster.evacuate();
    await until('b is saved', () => b.saves > 0);
    assert.match(cluster.printed(), /waiting .*a\.ipynb/);
    assert.equal(a.saves, 0);
    [a.busy, b.busy] = [false, true];
    await evacuated;
    assert.deepEqual([a.saves, await cluster.findWork()], [1, { hasWork: true }]);
  });

  test('does not wait during the last save, and leaves a busy kernel alone', async () => {
    const busy = container('a', true);
    assert.deepEqual([await evacuationOf([busy]).saveVariables(), busy.saves], [{ hasWork: true }, 0]);
  });

  for (const [obstacle, result] of Object.entries({
    'cannot be saved': { saved: [], failed: [{ id: 'a', reason: 'only IPython kernels can save their variables' }] },
    'lacks space': { unsaved: [{ id: 'a', variables: [{ name: 'x', reason: 'not enough free space on the share' }] }] },
  }))
    test(`cancels the stop for a kernel that ${obstacle}`, async () => {
      assert.deepEqual(await evacuationOf([container('a', false, result)]).saveVariables(), { hasWork: true });
    });

  test('does not take a slow save for a wait', async () => {
    const slow = container('a', false);
    const saveKernels = () => new Promise((resolve) => setTimeout(resolve, 1_200)).then(slow.saveKernels);
    assert.deepEqual(await evacuationOf([{ ...slow, saveKernels }]).saveVariables(), { hasWork: false });
  });

  test('ends work only after the timeout, which all its steps share', async () => {
    const cluster = evacuationOf([container('a', true)], { kernelWaitMs: 1 });
    await cluster.evacuate();
    assert.deepEqual([await cluster.findWork(), await cluster.saveVariables()], [{ hasWork: false }, { hasWork: false }]);
    assert.equal(cluster.printed().match(/warning: interrupting .*a\.ipynb/g)?.length, 1);
  });

  test('finds work although another container does not answer', async () => {
    const broken = { ...container('a', false), listKernels: () => Promise.reject(new Error('paused')) };
    assert.deepEqual(await evacuationOf([broken, container('b', true)]).findWork(), { hasWork: true });
  });

  test('reports a lost variable only when the stop is certain', async () => {
    const cluster = evacuationOf([container('a', false, { unsaved: [{ id: 'a', variables: [{ name: 'log', reason: 'a file' }] }] })]);
    await cluster.evacuate();
    await cluster.saveVariables();
    assert.deepEqual([cluster.printed(), cluster.lost], ['', []]);
    cluster.reportOutcome();
    assert.deepEqual(cluster.lost, [{ kernel: 'a.ipynb', name: 'log', reason: 'a file' }]);
  });
});
