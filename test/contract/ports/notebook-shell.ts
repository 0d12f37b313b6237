import { openEtcdAuthority } from '../../../src/adapters/etcd/authority.ts';
import { openAuthority } from '../../../src/adapters/ssh/authority.ts';
import { createNodeShell } from '../../../src/adapters/ssh/node-shell.ts';
import { memorySecrets } from '../../support/memory-secrets.ts';

/** The daemon's shell with new keys, for containers that serve Jupyter. */
export async function openNotebookShell(jupyter: Partial<Parameters<typeof createNodeShell>[0]> & { readonly jupyterToken: string }) {
  const authority = await openAuthority('contract', memorySecrets());
  const shell = createNodeShell({
    clusterName: 'contract',
    names: () => [],
    authority,
    etcdAuthority: await openEtcdAuthority('contract', memorySecrets()),
    cookieSecret: 'cookie',
    snapshotKey: 'a key',
    standby: 'warm',
    ...jupyter,
  });
  return { shell, authority, daemonKey: authority.daemonKeys[0]?.publicKey ?? '' };
}
