import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import ssh2 from 'ssh2';
import { makeKeyPair, type RenewalStep } from '../../../../src/adapters/ssh/key-ring.ts';
import { renewKeys, type RenewalOptions } from '../../../../src/adapters/ssh/renewal.ts';
import type { RegentError } from '../../../../src/domain/errors.ts';
import type { Node } from '../../../../src/ports/node-shell.ts';
import { useVirtualTimers } from '../../../contract/virtual-timers.ts';

const node = (taskId: string): Node => ({ taskId, address: '10.0.0.1' });

/** Starts a rotation for one container in virtual time. `log` records the steps, the attempts, the events and the outcome. */
function renewing(t: TestContext, attempt: (cancel: () => void) => void, isCancelled = false) {
  const pass = useVirtualTimers(t);
  const controller = new AbortController();
  if (isCancelled) controller.abort();
  const log: string[] = [];
  const options: RenewalOptions = {
    authority: { renew: async (step) => void log.push(step) },
    shell: {
      checkHealth: async (_, { mayServe }) => {
        log.push(mayServe ? 'install' : 'install and stop Jupyter');
        attempt(() => controller.abort());
        return { cpuWaitMsPerS: null };
      },
    },
    nodes: () => (log.length > 20 ? assert.fail('endless') : [node('a')]),
    report: ({ code }) => void log.push(code),
    signal: controller.signal,
    withinMs: 700,
  };
  renewKeys(options).then(
    () => log.push('done'),
    (error: RegentError) => log.push(error.name === 'AbortError' ? 'cancelled' : error.code),
  );
  return async (ms: number): Promise<string> => (await pass(ms), log.splice(0).join(', '));
}

describe('key rotation', () => {
  test('reports each step without a pause, and leaves Jupyter running', async (t) => {
    const logAfter = renewing(t, () => undefined);
    assert.equal(
      await logAfter(0),
      'prepare, install, rotation.prepared, change, install, rotation.switched, finish, install, rotation.finished, done',
    );
  });

  test('retries a container twice a second until the timeout', async (t) => {
    const logAfter = renewing(t, () => assert.fail('unreachable'));
    assert.deepEqual(
      [await logAfter(475), await logAfter(500), await logAfter(25)],
      ['prepare, install', 'install', 'install, REGENT_RENEWAL_STOPPED'],
    );
  });

  for (const isEarly of [true, false])
    test(`takes and reports no step after a cancellation ${isEarly ? 'before' : 'during'} the first`, async (t) => {
      const logAfter = renewing(t, (cancel) => cancel(), isEarly);
      assert.equal(await logAfter(0), isEarly ? 'cancelled' : 'prepare, install, cancelled');
    });

  /** Runs a rotation. Returns its steps and the updated containers in order, and its outcome. */
  async function renewed(
    checkHealth: (taskId: string) => void,
    nodes: () => readonly Node[],
    withinMs = 1,
  ): Promise<{ readonly done: string[]; readonly end: unknown }> {
    const done: string[] = [];
    const end = await renewKeys({
      authority: { renew: async (step: RenewalStep) => void done.push(step) },
      shell: {
        checkHealth: async ({ taskId }) => {
          checkHealth(taskId);
          done.push(taskId);
          return { cpuWaitMsPerS: null };
        },
      },
      nodes,
      report: () => undefined,
      signal: new AbortController().signal,
      withinMs,
    }).then(
      () => 'done',
      (error: unknown) => error,
    );
    return { done, end };
  }

  test('starts each step only after every container has completed the previous one', async () => {
    const { done, end } = await renewed(
      () => undefined,
      () => [node('a'), node('b')],
    );
    assert.equal(end, 'done');
    assert.deepEqual(done, ['prepare', 'a', 'b', 'change', 'a', 'b', 'finish', 'a', 'b']);
  });

  test('stops before switching keys if a container cannot be updated', async () => {
    const { done, end } = await renewed(
      (taskId) => {
        if (taskId === 'b') throw new Error('no connection');
      },
      () => [node('a'), node('b')],
    );
    assert.match(String(end), /: b: no connection/);
    assert.deepEqual(done, ['prepare', 'a']);
  });

  test('continues with the replacement of a container that is lost during the rotation', async () => {
    let living = [node('a'), node('b')];
    const { done, end } = await renewed(
      (taskId) => {
        if (taskId !== 'b') return;
        living = [node('a'), node('c')];
        throw new Error('lost');
      },
      () => living,
      60_000,
    );
    assert.equal(end, 'done');
    assert.deepEqual(done.slice(0, 4), ['prepare', 'a', 'c', 'change']);
  });
});

test('every generated private key matches its public key', () => {
  for (let k = 0; k < 1_000; k += 1) {
    const { privateKey, publicKey } = makeKeyPair('test', k % 2 === 0 ? 'ed25519' : 'ecdsa');
    const [own, shown] = [ssh2.utils.parseKey(privateKey), ssh2.utils.parseKey(publicKey)];
    assert.ok(!(own instanceof Error) && !(shown instanceof Error));
    assert.ok(shown.verify('text', own.sign('text')), privateKey);
  }
});
