/** Turning logins on or off replaces the token, which disconnects Jupyter's clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { logins } from '../../../src/daemon/features/logins.ts';
import { isOperational } from '../../../src/domain/monitoring/status.ts';

/** Activates a daemon without logins, whose store still has them on. */
async function turnOff(applyToken: () => Promise<void>, publish = async (): Promise<void> => {}) {
  const steps: string[] = [];
  const extensions: (() => object)[] = [];
  const hooks: (() => unknown)[] = [];
  logins({
    api: { handle() {} },
    accounts: { withKey: async () => ({ config: {} }), change: () => publish().then(() => steps.push('published')) },
    settings: {},
    tokens: { rotate: async () => steps.push('rotated') },
    shell: { applyToken },
    storedNodes: async () => [{ taskId: 'leader', isRouted: true }],
    emit() {},
    extendStatus: (fields: () => object) => extensions.push(fields),
    onActive: (hook: () => unknown) => hooks.push(hook),
  } as unknown as Parameters<typeof logins>[0]);
  const done = Promise.all(hooks.map((hook) => hook()));
  await nextTurn();
  const status = () => Object.assign({ whole: true, isOnlyEtcdFull: true }, ...extensions.map((fields) => fields()));
  return { steps, done, isHealthy: (): boolean => isOperational(status()) };
}

test('the cluster is not reported healthy until Jupyter has the new token', async () => {
  const loaded = Promise.withResolvers<void>();
  const { steps, done, isHealthy } = await turnOff(() => loaded.promise);
  assert.deepEqual([steps, isHealthy()], [['rotated'], false]);
  loaded.resolve();
  await done;
  assert.deepEqual([steps, isHealthy()], [['rotated', 'published'], true]);
});

test('nor is it reported healthy while a failed switch waits for its next attempt', async () => {
  const { steps, isHealthy } = await turnOff(
    async () => {},
    () => Promise.reject(new Error('timed out')),
  );
  assert.deepEqual([steps, isHealthy()], [['rotated'], false]);
});

test('an unreachable Jupyter does not hold up the switch', async () => {
  const { steps, done, isHealthy } = await turnOff(() => Promise.reject(new Error('unreachable')));
  await done;
  assert.deepEqual([steps, isHealthy()], [['rotated', 'published'], true]);
});
