/** The baseline: JupyterLab from the node image, on local disk. */
import { randomUUID } from 'node:crypto';
import { mkdtempDisposableSync } from 'node:fs';
import { join } from 'node:path';
import { NodeRoot } from '../../test/contract/ports/real-node.ts';
import { JupyterClient } from '../../test/servers/hosts/site/jupyter-client.ts';
import { closeInput, Namespace } from '../../test/servers/hosts/site/namespace.ts';
import { until } from '../../test/support/deadline.ts';
import { launcher, withCluster } from '../own-cluster.ts';
import { slowdown } from './jobs.ts';
import type { SshServer } from './ssh.ts';

export type Servers = readonly [plain: SshServer, regent: SshServer & { readonly name: string }];

/** Runs plain JupyterLab beside a local cluster, which `up` starts with the given options. */
export function withPlainAndCluster<T>(options: readonly string[], use: (servers: Servers) => Promise<T>): Promise<T> {
  return withCluster(async ({ name, jupyterUrl }) => {
    await using client = await JupyterClient.open(process.pid, jupyterUrl, { slowdown });
    const ssh = [launcher, 'ssh', '--name', name, `${name}-0`];
    const own = { name, client, ssh, scp: [launcher, 'cp', '--name', name, '--quiet'], folder: `${name}-0:/shared/notebooks` };
    return await withPlainJupyter((plain) => use([plain, own]));
  }, options);
}

async function withPlainJupyter<T>(use: (plain: SshServer) => Promise<T>): Promise<T> {
  await using cleanup = new AsyncDisposableStack();
  // /tmp may be a tmpfs.
  const work = cleanup.use(mkdtempDisposableSync('/var/tmp/regent-plain-'));
  const { image } = cleanup.adopt(new NodeRoot(), (root) => root.remove());
  const namespace = cleanup.adopt(await Namespace.create(), (created) => created.destroy());
  const token = randomUUID();
  cleanup.adopt(namespace.spawn(['sh', join(import.meta.dirname, 'plain.sh'), image, work.path, token]), closeInput);
  const client = cleanup.use(await JupyterClient.open(namespace.pid, `http://127.0.0.1:8888/?token=${token}`, { slowdown }));
  await until('plain JupyterLab responds', () => client.request('GET', '/api/me').catch(() => null), 120_000, 200);
  const keys = join(work.path, 'home/ssh');
  const enter = ['nsenter', `--target=${namespace.pid}`, '--net'];
  const login = ['-F', 'none', '-i', join(keys, 'id'), '-o', `UserKnownHostsFile=${join(keys, 'known_hosts')}`];
  return await use({
    client,
    ssh: [...enter, 'ssh', ...login, 'regent@127.0.0.1'],
    scp: [...enter, 'scp', ...login, '-r', '-p', '-q'],
    folder: 'regent@127.0.0.1:/home/regent/notebooks',
  });
}
