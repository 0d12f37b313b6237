/** The cluster of the local journey, and the user's data that every step must keep. */
import assert from 'node:assert/strict';
import { rmSync, statSync } from 'node:fs';
import { commandVersion } from '../../../src/host/versions/manifest.ts';
import { readStatusOf } from '../../../src/modes/local/access/api.ts';
import { readClusterFiles } from '../../../src/modes/local/access/cluster-files.ts';
import { versions } from '../../../src/modes/local/versions/store.ts';
import { temporaryFolder } from '../../package/installation.ts';
import { JupyterClient } from '../../servers/hosts/site/jupyter-client.ts';
import { writeNotebook } from '../../support/job-notebooks.ts';
import { startReceivers } from '../../support/receivers.ts';
import { loginOptions } from '../attacks/logins-cluster.ts';
import { asUser } from '../rig/lifecycle/etcd-client.ts';
import { underLoad } from '../rig/operations/apply-settings.ts';
import { notebookDirOptions } from '../rig/operations/notebook-dir.ts';
import { healthy, listen, name, regent, startCluster } from '../rig/test-cluster.ts';

export const workFolder = temporaryFolder();
process.on('exit', () => rmSync(workFolder, { recursive: true, force: true }));
// An interrupted run sends this signal, which would skip the handlers of `exit`.
process.once('SIGTERM', () => process.exit(143));

/** They get the notifications of the cluster with the folder and logins. */
export const receivers = await startReceivers();
process.on('exit', () => receivers[Symbol.dispose]());

const folderOptions = notebookDirOptions();
export const notebookFolder = folderOptions[1] ?? assert.fail('the options name no folder');
export const folderOwner = statSync(notebookFolder).uid;
/** The upgraded cluster has only the egress proxy, and the restored one opts in to routing. */
export const folderAndLogins = [...folderOptions, ...loginOptions, '--notify', receivers.file, '--egress-mode', 'routed'];

/** The token of the cluster's first start. */
let token = '';

export const openJupyter = (): Promise<JupyterClient> =>
  JupyterClient.open(process.pid, `http://${listen}/?token=${token}`, { slowdown: 4 });

/** Creates a file with an earlier version, a file in the home folder, an etcd key and a job. @param run the cluster's own release */
export async function createData(run: typeof regent): Promise<void> {
  token = await run('token');
  await using jupyter = await openJupyter();
  for (const content of ['first', 'second']) await jupyter.save('kept.txt', content);
  await run('ssh', `${name}-0`, '--', `echo home >~/kept.txt && etcdctl put app/key value && ${writeNotebook('nightly.ipynb', 'pass')}`);
  await run('jobs add', 'nightly.ipynb', '--schedule', '0 0 29 2 *');
}

export async function assertDataKept(): Promise<void> {
  const read = 'cat /shared/home/kept.txt; etcdctl get --print-value-only app/key; cat /shared/notebooks/kept.txt';
  assert.equal(await asUser(read), 'home\nvalue\nsecond');
  assert.match(await regent('versions diff', 'kept.txt'), /^-first$.*^\+second$/ms);
  assert.match(await regent('jobs list'), /^nightly +nightly\.ipynb /m);
}

export const assertNoRequestFails = (work: () => Promise<unknown>): Promise<number> => underLoad(token, work);

/** Returns whether an earlier step has left a healthy cluster of this checkout's version. */
async function isReusable(): Promise<boolean> {
  const status = await readStatusOf(name).catch(() => null);
  return status !== null && versions.current(name)?.id === commandVersion() && (await healthy().catch(() => null)) !== null;
}

async function replaceCluster(options: readonly string[]): Promise<void> {
  await regent('down', '--purge', '--force');
  await startCluster(options);
}

/** Starts a cluster with the user's data, if the step runs alone or an earlier one has left the cluster broken. */
export async function useCluster(): Promise<void> {
  if (await isReusable()) return;
  await replaceCluster([]);
  await createData(regent);
}

/** Starts a cluster with the settings of the restored one, unless that is running. */
export async function useClusterWithFolderAndLogins(): Promise<void> {
  if (!(await isReusable()) || readClusterFiles(name).settings['logins'] !== 'true') await replaceCluster(folderAndLogins);
}
