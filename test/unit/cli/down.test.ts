// @tags linux
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { tearDownFramework, type RunningDaemon } from '../../../src/operations/tear-down.ts';
import type { ClusterTag } from '../../../src/domain/monitoring/tags.ts';
import { withLock } from '../../../src/util/lock.ts';

const withinMs = 200;
/** A daemon that reports these tags in turn. The last one repeats, and null means no response. */
function scriptedDaemon(states: readonly (readonly ClusterTag[] | null)[], tearsDown = true): RunningDaemon & { told: number } {
  let asked = 0;
  return {
    told: 0,
    status() {
      const tags = states[Math.min((asked += 1), states.length) - 1] ?? null;
      return Promise.resolve(tags === null ? null : { tags });
    },
    tearDown() {
      this.told += 1;
      return Promise.resolve(tearsDown);
    },
  };
}
const subscribing = ['managing'] as const;
const subscribed = ['managing', 'subscribed'] as const;

describe('the framework teardown', () => {
  test('waits until the daemon is subscribed', async () => {
    const daemon = scriptedDaemon([null, subscribing, subscribing, subscribed]);
    assert.deepEqual([await tearDownFramework(daemon, 20_000), daemon.told], [{ kind: 'ended' }, 1]);
  });

  test('is requested from a paused daemon, which has no subscription', async () => {
    assert.deepEqual(await tearDownFramework(scriptedDaemon([['paused']]), withinMs), { kind: 'ended' });
  });

  test('is not requested if the daemon cannot reach the master', async () => {
    const daemon = scriptedDaemon([subscribing]);
    assert.deepEqual(
      [await tearDownFramework(daemon, withinMs), daemon.told],
      [{ kind: 'notTold', why: 'the daemon could not subscribe within 0.2 s' }, 0],
    );
  });

  test('is not requested if the daemon does not respond', async () => {
    assert.deepEqual(await tearDownFramework(scriptedDaemon([null]), withinMs), { kind: 'notTold', why: 'the daemon does not answer' });
  });

  test('is reported as failed if the daemon cannot complete it', async () => {
    assert.deepEqual(await tearDownFramework(scriptedDaemon([subscribed], false), 20_000), {
      kind: 'notEnded',
      why: 'the daemon could not tear it down',
    });
  });
});

test("down stops nothing while another process holds the cluster's lock", async () => {
  const name = `u${process.pid.toString(36)}`;
  await withLock(name, 0, async () => {
    const { status, err } = await new Promise<{ status: number; err: string }>((resolve) => {
      const child = spawn(process.execPath, [join(import.meta.dirname, '../../../src/bin/regent.ts'), 'down', '--name', name], {
        stdio: ['ignore', 'ignore', 'pipe'],
      });
      let text = '';
      child.stderr.on('data', (chunk) => (text += String(chunk)));
      child.on('close', (code) => resolve({ status: code ?? -1, err: text }));
    });
    assert.equal(status, 1, err);
    // The error is the first output, so the phase that stops the daemon and the framework never started.
    assert.ok(err.startsWith('regent: another regent'), err);
  });
});
