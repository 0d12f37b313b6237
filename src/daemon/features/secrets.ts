/** Users' secrets in the API. A change is stored first; a container that misses it is corrected at its next health check. */
import { setTimeout as delay } from 'node:timers/promises';
import { listSecrets, removeSecret, setSecret } from '../../api/routes/secrets.ts';
import { errorMessageOf } from '../../domain/errors.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import { isMasked, minMaskedLength, withSecret, withoutSecret } from '../../domain/secrets/user-secrets.ts';
import { withTimeout } from '../../util/wait.ts';
import type { Feature } from '../context.ts';
import type { StoredNode } from '../stored-nodes.ts';

const installTimeoutMs = 10_000;

export const secrets: Feature = ({ api, storedNodes, userSecrets, shell, emit, onActive }) => {
  // This logs a record that cannot be read, after the takeover has read the store.
  onActive(() => delay(1_000, undefined, { ref: false }).then(userSecrets.reload));

  /** Gives a container the current secrets, and resolves to warnings. */
  async function installIn(node: StoredNode): Promise<readonly string[]> {
    try {
      const installed = shell.reinstall(node, node.fingerprint, AbortSignal.timeout(installTimeoutMs));
      if ((await withTimeout(installed, installTimeoutMs)) === null) throw new Error('timed out');
      return [];
    } catch (error) {
      return [`${node.taskId} gets the change at its next health check: ${errorMessageOf(error)}`];
    }
  }
  const install = async (): Promise<readonly string[]> => (await Promise.all((await storedNodes()).map(installIn))).flat();

  api.handle(listSecrets, async () => {
    await userSecrets.reload();
    return { secrets: userSecrets.current().map(({ name, updatedMs }) => ({ name, updatedMs })) };
  });

  api.handle(setSecret, async ({ name, value }) => {
    await userSecrets.change((all) => withSecret(all, { name, value, updatedMs: Date.now() }));
    emit(createEvent('secret.set', { name }));
    const unmasked = isMasked(value) ? [] : [`the value has fewer than ${minMaskedLength} characters, so jobs do not mask it`];
    return { secret: name, warnings: [...unmasked, ...(await install())] };
  });

  api.handle(removeSecret, async ({ name }) => {
    await userSecrets.change((all) => withoutSecret(all, name));
    emit(createEvent('secret.removed', { name }));
    return { secret: name, warnings: await install() };
  });
};
