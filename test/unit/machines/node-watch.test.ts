import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, fromCallback, fromPromise, setup, type AnyEventObject } from 'xstate';
import { limits } from '../../../src/machines/shared/limits.ts';
import { nodeWatchMachine } from '../../../src/machines/containers/node-watch.machine.ts';
import type { NodeCheckResult } from '../../../src/ports/node-shell.ts';
import { VirtualClock } from '../../../src/sim/virtual-clock.ts';

const node = { taskId: 'regent-s0-g1-i1', address: '10.60.0.1' };

/**
 * Runs the machine under a parent that records its events.
 *
 * @param tend the health check; it resolves to the milliseconds per second that etcd waits for a CPU
 */
function watched(checkHealth: (mayServe: boolean) => Promise<number | null>) {
  const clock = new VirtualClock();
  const received: AnyEventObject[] = [];
  const tended: boolean[] = [];
  let follows = 0;
  let report: (event: AnyEventObject) => void = () => undefined;
  const parent = setup({
    actors: {
      nodeWatch: nodeWatchMachine.provide({
        actors: {
          followReports: fromCallback<AnyEventObject, { node: typeof node }, AnyEventObject>(({ sendBack }) => {
            follows += 1;
            report = sendBack;
          }),
          checkHealth: fromPromise<NodeCheckResult, { node: typeof node; mayServe: boolean }>(async ({ input }) => {
            tended.push(input.mayServe);
            return { cpuWaitMsPerS: await checkHealth(input.mayServe) };
          }),
        },
      }),
    },
    actions: { keep: ({ event }) => void received.push(event) },
  }).createMachine({ invoke: { id: 'nodeWatch', src: 'nodeWatch', input: { node } }, on: { '*': { actions: 'keep' } } });
  const actor = createActor(parent, {
    clock: { setTimeout: (fire, ms) => clock.setTimeout(fire, ms), clearTimeout: (id) => clock.clearTimeout(id as object) },
  }).start();
  const pass = async (ms: number): Promise<void> => {
    const endMs = clock.now() + ms;
    // The virtual clock advances only to a timer, so set one at the end of the interval.
    clock.setTimeout(() => undefined, ms);
    do await new Promise((resolve) => setImmediate(resolve));
    while (clock.step(endMs));
  };
  return {
    actor,
    clock,
    received,
    tended,
    pass,
    report: (event: AnyEventObject) => report(event),
    follows: () => follows,
    child: () => actor.getSnapshot().children.nodeWatch,
  };
}

test('service deaths are forwarded, also over a new connection after one breaks', async () => {
  const { report, received, follows, pass } = watched(async () => null);
  report({ type: 'service.died', service: 'jupyter', wanted: false });
  assert.deepEqual(received, [{ type: 'service.died', service: 'jupyter', wanted: false }]);
  report({ type: 'connection.lost', why: 'reset' });
  assert.equal(follows(), 1);
  await pass(limits.retryMs + 1);
  assert.equal(follows(), 2);
  report({ type: 'service.died', service: 'etcd', wanted: false });
  assert.equal(received.length, 2);
});

test('health checks repeat, each with the current permission to run Jupyter', async () => {
  const { child, tended, pass } = watched(async () => null);
  await pass(limits.healthCheckEveryMs + 1);
  child()?.send({ type: 'jupyter.forbidden' });
  await pass(2 * limits.healthCheckEveryMs + 1);
  child()?.send({ type: 'jupyter.allowed' });
  await pass(limits.healthCheckEveryMs + 1);
  assert.deepEqual(tended, [true, false, false, true]);
});

test('a health check that began while Jupyter was forbidden is cancelled when it is allowed', async () => {
  const { child, pass } = watched(() => new Promise(() => undefined));
  child()?.send({ type: 'jupyter.forbidden' });
  await pass(limits.healthCheckEveryMs + 1);
  assert.ok(child()?.getSnapshot().matches({ healthCheck: 'checking' }));
  child()?.send({ type: 'jupyter.allowed' });
  assert.ok(child()?.getSnapshot().matches({ healthCheck: 'awaitingNextCheck' }));
  assert.equal(child()?.getSnapshot().children['checkHealth'], undefined);
});

for (const [how, checkHealth] of [
  ['refuses logins', () => Promise.reject(new Error('sshd does not answer'))],
  ['does not answer', () => new Promise<null>(() => undefined)],
] as const) {
  test(`a container that ${how} is reported after ${limits.healthCheckFailures} failed checks, not before`, async () => {
    const { received, tended, pass } = watched(checkHealth);
    while (tended.length < limits.healthCheckFailures) {
      assert.deepEqual(received, []);
      await pass(1_000);
    }
    await pass(limits.healthCheckTimeoutMs + 1);
    assert.equal(received.length, 1);
    assert.equal(received[0]?.type, 'node.silent');
  });
}

test('one successful check resets the failure count', async () => {
  let checks = 0;
  const { received, pass } = watched(() =>
    ++checks % limits.healthCheckFailures === 0 ? Promise.resolve(null) : Promise.reject(new Error('busy')),
  );
  await pass(10 * limits.healthCheckFailures * limits.healthCheckEveryMs);
  assert.ok(checks > 3 * limits.healthCheckFailures);
  assert.deepEqual(received, []);
});

test('CPU starvation of etcd is reported with the wait time until it ends', async () => {
  const waits = [null, limits.starvedMsPerS, limits.starvedMsPerS + 1, limits.starvedMsPerS - 1, null];
  const { received, tended, pass } = watched(async () => waits[tended.length - 1] ?? null);
  await pass(6 * limits.healthCheckEveryMs);
  assert.deepEqual(received, [
    { type: 'cpu.short', waitMsPerS: limits.starvedMsPerS + 1 },
    // Starvation does not end just below the limit, or values near it would flood the event log.
    { type: 'cpu.short', waitMsPerS: limits.starvedMsPerS - 1 },
    { type: 'cpu.short', waitMsPerS: null },
  ]);
});
