import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import ssh2 from 'ssh2';
import { makeKeyPair, type RenewalStep } from '../../../src/adapters/ssh/key-ring.ts';
import { renewKeys } from '../../../src/adapters/ssh/renewal.ts';
import type { Node } from '../../../src/ports/node-shell.ts';

const node = (taskId: string): Node => ({ taskId, address: '10.0.0.1' });

describe('the renewal of all keys', () => {
  /** Steps taken and containers told, in order. */
  async function renewed(
    tend: (taskId: string) => void,
    nodes: () => readonly Node[],
    withinMs = 1,
  ): Promise<{ readonly done: string[]; readonly end: unknown }> {
    const done: string[] = [];
    const end = await renewKeys({
      authority: { renew: async (step: RenewalStep) => void done.push(step) },
      shell: {
        tend: async ({ taskId }) => {
          tend(taskId);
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

  test('takes each step only when every container has taken the one before', async () => {
    const { done, end } = await renewed(
      () => undefined,
      () => [node('a'), node('b')],
    );
    assert.equal(end, 'done');
    assert.deepEqual(done, ['prepare', 'a', 'b', 'change', 'a', 'b', 'finish', 'a', 'b']);
  });

  test('stops where a container does not follow: the former keys are trusted on', async () => {
    const { done, end } = await renewed(
      (taskId) => {
        if (taskId === 'b') throw new Error('no connection');
      },
      () => [node('a'), node('b')],
    );
    assert.match(String(end), /: b: no connection/);
    assert.deepEqual(done, ['prepare', 'a']);
  });

  test('goes on with the container that took the place of one that was lost on the way', async () => {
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

test('every key that is made fits its public half', () => {
  for (let k = 0; k < 1_000; k += 1) {
    const { privateKey, publicKey } = makeKeyPair('test', k % 2 === 0 ? 'ed25519' : 'ecdsa');
    const [own, shown] = [ssh2.utils.parseKey(privateKey), ssh2.utils.parseKey(publicKey)];
    assert.ok(!(own instanceof Error) && !(shown instanceof Error));
    assert.ok(shown.verify('text', own.sign('text')), privateKey);
  }
});
