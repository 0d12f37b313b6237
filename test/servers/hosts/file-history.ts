/** An overwritten and a deleted file, whose earlier versions must outlast an upgrade and a restore. */
import assert from 'node:assert/strict';
import type { FileVersion } from '../../../src/operations/ssh/versions.ts';
import { shellQuote } from '../../../src/util/shell.ts';
import type { HostedCluster } from './hosted-cluster.ts';

async function sendToJupyter({ host, jupyterUrl }: HostedCluster, method: 'PUT' | 'DELETE', file: string, content?: string): Promise<void> {
  const url = new URL(jupyterUrl);
  url.pathname = `/api/contents/${file}`;
  const body = content === undefined ? [] : ['--data', JSON.stringify({ type: 'file', format: 'text', content })];
  const args = ['--request', method, '--header', 'Content-Type: application/json', ...body, url.href];
  await host.sh(`curl --fail --silent --show-error ${args.map(shellQuote).join(' ')}`);
}

export async function leaveHistory(cluster: HostedCluster): Promise<void> {
  for (const content of ['first', 'second']) await sendToJupyter(cluster, 'PUT', 'report.txt', content);
  await sendToJupyter(cluster, 'PUT', 'deleted.txt', 'deleted');
  await sendToJupyter(cluster, 'DELETE', 'deleted.txt');
}

/** Restores both files into a new folder. */
export async function assertHistoryKept(cluster: HostedCluster, folder: string): Promise<void> {
  await cluster.run('ssh', `${cluster.name}-0`, '--', `mkdir /shared/notebooks/${folder}`);
  for (const [file, content] of Object.entries({ 'report.txt': 'first', 'deleted.txt': 'deleted' })) {
    const { versions } = JSON.parse(await cluster.run('versions', 'list', file, '--json')) as { versions: readonly FileVersion[] };
    await cluster.run('versions', 'restore', file, versions.at(-1)?.id ?? '', '--to', `${folder}/${file}`);
    assert.equal(await cluster.download(`${folder}/${file}`), content);
  }
}
