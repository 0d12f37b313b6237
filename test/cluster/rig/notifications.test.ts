/** The notifications for operators, each caused by the real problem. The local journey has those of jobs. */
import assert from 'node:assert/strict';
import { realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { issueCertificate, makeTlsAuthority } from '../../../src/adapters/tls/authority.ts';
import { listAgents } from '../../../src/api/routes/diagnostics.ts';
import { localApi } from '../../../src/modes/local/access/api.ts';
import { readClusterFiles } from '../../../src/modes/local/access/cluster-files.ts';
import { injectNetworkFault } from '../../../src/modes/local/chaos/network-fault.ts';
import { command } from '../../../src/util/process.ts';
import { fullPartition } from '../../../src/operations/verify/chaos/cluster.ts';
import { until } from '../../support/deadline.ts';
import { startReceivers } from '../../support/receivers.ts';
import { slow } from '../../support/tags.ts';
import { docker, idOf, members, succeeds } from './lifecycle/etcd-client.ts';
import { notebookDirOptions } from './operations/notebook-dir.ts';
import { name, regent, removeCluster, scratch, startCluster, tryRegent } from './test-cluster.ts';

const receivers = await startReceivers();
const { received } = receivers;
const folder = realpathSync(notebookDirOptions()[1] ?? assert.fail());
const pem = join(scratch, 'tls.pem');
const password = join(scratch, 'password');
const authority = makeTlsAuthority('test');

function writeCertificate(days: number): void {
  const issued = issueCertificate(authority, { subject: name, names: ['127.0.0.1'], uses: ['server'], validForMs: days * 86_400_000 });
  writeFileSync(pem, `${issued.certificate}\n${issued.privateKey}`, { mode: 0o600 });
}

before(async () => {
  const { uid, gid } = statSync(folder);
  await command('mount', ['-t', 'tmpfs', '-o', `size=100m,mode=755,uid=${uid},gid=${gid}`, 'tmpfs', folder]);
  writeCertificate(5);
  writeFileSync(password, 'correct horse', { mode: 0o600 });
  const backups = ['--backup-repository', join(scratch, 'backups'), '--backup-password-file', password, '--backup-interval', 'off'];
  // By default, a cluster whose etcd has no user data recovers by itself, and needs no operator.
  const recovery = ['--on-quorum-loss', 'ask'];
  await startCluster(['--notify', receivers.file, '--notebook-dir', folder, '--tls-cert', pem, '--tls-key', pem, ...backups, ...recovery]);
});

after(async () => {
  await using cleanup = new AsyncDisposableStack();
  cleanup.use(receivers);
  cleanup.defer(async () => {
    await command('umount', ['--lazy', folder]);
  });
  await removeCluster();
});

test('an expiring certificate and its renewal are reported', async () => {
  await received('certificate.expiring');
  writeCertificate(90);
  await received('certificate.recovered');
});

test('a failed backup and the next success are reported', async () => {
  writeFileSync(join(scratch, 'backups'), 'not a folder');
  assert.notEqual((await tryRegent('backup')).exitCode, 0);
  await received('backup.failed');
  rmSync(join(scratch, 'backups'));
  await regent('backup');
  await received('backup.recovered');
});

test('a nearly full notebook folder is reported', async () => {
  assert.match((await received('disk.full')).event.detail ?? '', /the notebooks' storage: (99|100) MiB free/);
});

test('a lost quorum and its recovery are reported', async () => {
  await succeeds(docker('kill', ...(await members()).slice(0, 2).map(idOf)));
  const { advice, detail = '' } = (await received('quorum.lost')).event;
  assert.equal(advice, `Run \`./regent status --name ${name}\`.`);
  assert.match(detail, RegExp(`the leader ${name}-0 \\(agent\\d\\) is lost`));
  await regent('recover', '--yes');
  await received('quorum.recovered');
});

test('nothing else has been reported', () => {
  const topics = receivers.webhook.posts.flatMap(({ events }) => events.map(({ code }) => code.replace(/\..*/, '')));
  assert.deepEqual(new Set(topics), new Set(['certificate', 'backup', 'disk', 'quorum']));
});

test('a lost host and its return are reported', slow, async () => {
  const agent = (await members())[2]?.agent ?? assert.fail();
  const isLost = async () => !(await localApi(name).call(listAgents, undefined)).agents.includes(agent);
  const reconnect = await injectNetworkFault(readClusterFiles(name).cluster, fullPartition(agent));
  try {
    // The grace period begins only after the master's ping timeout of 75 s.
    await until('Mesos has lost the agent', isLost, 120_000, 1_000);
    assert.equal((await received('host.lost')).event.title, `The host "${agent}" is unreachable`);
  } finally {
    await reconnect();
  }
  await received('host.recovered');
});
