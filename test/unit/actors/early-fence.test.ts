/** When a standby's revocation may replace the full wait for the serving lease. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EarlyFence } from '../../../src/actors/early-fence.ts';
import type { Ports } from '../../../src/ports/ports.ts';

const nodes = ['a', 'b', 'c'].map((taskId, k) => ({ taskId, address: `10.0.0.${k}`, etcdStarted: true }));

/** The route leads to `a`, which is unresponsive, and the others follow `b`. */
async function standBy(holder: string | null) {
  const state = { epoch: 1, holder, revision: '1' };
  const read = async () => ({ route: { epoch: state.epoch, container: 'a' }, intents: nodes, commands: { isPaused: false } });
  const etcd = {
    statuses: async (asked: typeof nodes) =>
      asked.flatMap(({ taskId }) => (taskId === 'a' ? [] : { taskId, memberId: taskId, leaderId: 'b', raftTerm: '2', isLearner: false })),
    readLease: async () => ({ ...state }),
    grantLease: async (_: unknown, next: string | null) => Object.assign(state, { holder: next, revision: '2' }).revision,
  };
  const ports = { store: { peek: read, load: read }, etcd, shell: { startJupyter: async () => undefined } } as unknown as Ports;
  const controller = new AbortController();
  let pauses = 0;
  const fence = new EarlyFence(ports, async () => ++pauses === 10 && controller.abort());
  await assert.rejects(
    fence.guard(controller.signal, () => undefined),
    { name: 'AbortError' },
  );
  const takeOver = async (): Promise<boolean> => {
    await fence.ports.store.load();
    await fence.ports.etcd.readLease(nodes);
    return fence.awaitExpiry({ taskId: 'a', address: 'a' });
  };
  return { state, fence, takeOver };
}

test("its own revocation and another standby's count, for that container and until a Jupyter starts", async ({ signal }) => {
  for (const holder of ['a', null]) {
    const { state, fence, takeOver } = await standBy(holder);
    assert.deepEqual([state.holder, await takeOver(), await fence.awaitExpiry({ taskId: 'b', address: 'b' })], [null, true, false]);
    await fence.ports.shell.startJupyter({ taskId: 'a', address: '' }, signal);
    assert.equal(await fence.awaitExpiry({ taskId: 'a', address: 'a' }), false);
  }
});

test('a revocation does not count if the route or the lease has changed since', async () => {
  for (const change of [{ epoch: 3 }, { revision: '4' }]) {
    const { state, takeOver } = await standBy('a');
    Object.assign(state, change);
    assert.equal(await takeOver(), false);
  }
});

test('a lease that the route does not name is left alone', async () => {
  const { state, takeOver } = await standBy('b');
  assert.deepEqual([state.holder, await takeOver()], ['b', false]);
});
