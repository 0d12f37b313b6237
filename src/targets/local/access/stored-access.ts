/** Reads what the API would provide from a local cluster's store, for when its daemon is down or of an earlier release. */
import { grantLogin, type LoginGrant } from '../../../adapters/ssh/operator-login.ts';
import { RegentError } from '../../../domain/errors.ts';
import type { NamedContainer } from '../../../domain/find-container.ts';
import { nameAt } from '../../../domain/naming.ts';
import type { ClusterStore } from '../../../ports/cluster-store.ts';
import { readClusterFiles } from './cluster-files.ts';
import { openReadOnlyStore, readAuthority } from './store.ts';

export function storedTokens(name: string): Promise<{ jupyter: string; inspector: string; control: string | null }> {
  const missing = (): Promise<never> =>
    Promise.reject(new RegentError('REGENT_NOT_UP', `${name} has no tokens yet`, { next: 'Run `./regent up`.' }));
  return withStore(name, async (store) => ({
    jupyter: await store.secret('jupyter-token', missing),
    inspector: await store.secret('inspector-token', missing),
    control: readClusterFiles(name).settings['allow-control'] === 'true' ? await store.secret('control-token', missing) : null,
  }));
}

export async function storedContainers(name: string): Promise<readonly NamedContainer[]> {
  const { intents, names } = await withStore(name, (store) => store.load());
  return intents.map(({ taskId, address }) => ({
    taskId,
    address,
    name: names.includes(taskId) ? nameAt(name, names.indexOf(taskId)) : null,
  }));
}

export function grantLoginFromStore(name: string, publicKey: string, user: string): Promise<LoginGrant> {
  return withStore(name, async (store) => grantLogin(await readAuthority(name, store), publicKey, user));
}

async function withStore<T>(name: string, read: (store: ClusterStore) => Promise<T>): Promise<T> {
  const store = openReadOnlyStore(readClusterFiles(name).cluster);
  try {
    return await read(store);
  } finally {
    await store.close();
  }
}
