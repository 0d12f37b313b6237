// @tags linux
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { tearDownFramework, type RunningDaemon } from '../../../src/operations/tear-down.ts';
import { isSubscribed } from '../../../src/domain/monitoring/status.ts';
import { releasedPath } from '../../../src/domain/monitoring/released-names.ts';
import { clusterMachine } from '../../../src/machines/cluster/cluster.machine.ts';
import { withLock } from '../../../src/util/lock.ts';

const withinMs = 200;
/** A daemon that reports these states in turn. The last one repeats, and null means no response. */
function scriptedDaemon(states: readonly (string | null)[], tearsDown = true): RunningDaemon & { told: number } {
  let asked = 0;
  return {
    told: 0,
    status() {
      const state = states[Math.min((asked += 1), states.length) - 1] ?? null;
      return Promise.resolve(state === null ? null : { state });
    },
    tearDown() {
      this.told += 1;
      return Promise.resolve(tearsDown);
    },
  };
}
const subscribing = 'serving.life.running; serving.session.subscribing';
const subscribed = 'serving.life.running; serving.session.subscribed';

describe('the framework teardown', () => {
  test('waits until the daemon is subscribed', async () => {
    const daemon = scriptedDaemon([null, subscribing, subscribing, subscribed]);
    assert.deepEqual([await tearDownFramework(daemon, 20_000), daemon.told], [{ kind: 'ended' }, 1]);
  });

  test('is requested from a paused daemon, which has no subscription', async () => {
    assert.deepEqual(await tearDownFramework(scriptedDaemon(['paused.holding']), withinMs), { kind: 'ended' });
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

  test('waits for a subscribed state that exists in the statechart', () => {
    interface Node {
      readonly path: readonly string[];
      readonly states: Readonly<Record<string, Node>>;
    }
    const all = (node: Node): readonly Node[] => [node, ...Object.values(node.states).flatMap(all)];
    const told = all(clusterMachine.root as unknown as Node).map(({ path }) => releasedPath('cluster', path.join('.')));
    assert.equal(told.filter(isSubscribed).length, 1, told.join('\n'));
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
