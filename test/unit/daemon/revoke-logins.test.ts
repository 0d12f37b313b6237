import assert from 'node:assert/strict';
import { test } from 'node:test';
import { revokeLogins } from '../../../src/daemon/revoke-logins.ts';
import { openTokens } from '../../../src/daemon/tokens.ts';
import { memorySecrets } from '../../support/memory-secrets.ts';

/** @param routes the routed container at each read of the store; the last one repeats */
async function rotate(routes: string[], { unreachable = '', timeoutMs = 60_000 }) {
  const tokens = await openTokens(memorySecrets(), false);
  const old = tokens.current.jupyterToken;
  const updated: string[] = [];
  const outcome = await revokeLogins({
    tokens,
    timeoutMs,
    readNodes: async () => {
      const routed = routes.length > 1 ? routes.shift() : routes[0];
      return ['a', 'b', 'c'].map((taskId, slot) => ({ taskId, slot, address: '', fingerprint: '', isRouted: taskId === routed }));
    },
    shell: {
      applyToken: async ({ taskId }) => {
        if (taskId === unreachable) throw new Error('unreachable');
        if (tokens.current.jupyterToken !== old) updated.push(taskId);
      },
    },
  }).then(
    () => 'done',
    ({ code }: { code: string }) => code,
  );
  return [outcome, tokens.current.jupyterToken === old ? 'kept' : 'replaced', updated.join('')];
}

test('an unreachable follower does not fail a rotation', async () => {
  assert.deepEqual(await rotate(['a'], { unreachable: 'b' }), ['done', 'replaced', 'ac']);
});

test('with an unreachable leader, a rotation succeeds only once the route has moved', async () => {
  assert.deepEqual(await rotate(['a'], { unreachable: 'a', timeoutMs: 0 }), ['REGENT_ROTATION_PENDING', 'replaced', 'bc']);
  assert.deepEqual(await rotate(['a', 'a', 'b'], { unreachable: 'a' }), ['done', 'replaced', 'bc']);
});

test('whichever write loses its reply, the active and a standby daemon end with the same new token', async () => {
  for (const failing of ['jupyter-token', 'control-token', 'inspector-token']) {
    const store = memorySecrets();
    const standby = await openTokens(store, true);
    const old = { ...standby.current };
    const replaceSecret = async (name: string, secret: string): Promise<void> => {
      await store.replaceSecret(name, secret);
      if (name === failing) throw new Error('timed out');
    };
    const active = await openTokens({ ...store, replaceSecret }, true);
    await assert.rejects(active.rotate(), /timed out/);
    await standby.reload();
    assert.deepEqual(standby.current, active.current);
    assert.notEqual(active.current.jupyterToken, old.jupyterToken);
    assert.equal(active.current.cookieSecret, old.cookieSecret);
  }
});
