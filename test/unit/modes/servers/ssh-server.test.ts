/** The host scripts, run on this machine in temporary folders, behind a login script that prints a line. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { installationRoot } from '../../../../src/util/installation.ts';
import type { HostRecord } from '../../../../src/modes/servers/record.ts';
import { serversOverSsh } from '../../../../src/modes/servers/access/servers.ts';
import { imageArtifact } from '../../../../src/modes/servers/workstation/artifacts.ts';
import { hostPaths } from '../../../../src/modes/servers/paths.ts';
import { SshServer } from '../../../../src/modes/servers/ssh-server.ts';
import { SshHost } from '../../../../src/modes/servers/ssh.ts';
import { transfer } from '../../../../src/modes/servers/steps/supply.ts';

// An upload syncs the whole file system.
const root = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'regent-server-'));
after(() => rmSync(root, { recursive: true }));

class LocalShell extends SshHost {
  override spawn(command: readonly string[]): ChildProcessWithoutNullStreams {
    const child = spawn('sh', ['-c', 'echo Welcome; exec "$@"', 'sh', ...command]);
    child.stdin.on('error', () => undefined);
    return child;
  }
}

function connect(host: string): SshServer {
  mkdirSync(join(root, host, 'run'), { recursive: true });
  return new SshServer(new LocalShell(host, {}), hostPaths('lab', join(root, host)), '1');
}

test('an artifact appears only when complete, and can be copied from host to host', async () => {
  const [first, second, content, file] = [connect('a'), connect('b'), randomBytes(700_000), join(root, '-my image.tar')];
  writeFileSync(file, content);
  const artifact = imageArtifact('node:1', file);
  await assert.rejects(transfer(imageArtifact('node:1', join(root, 'missing.tar')), first), /cannot read/);
  assert.ok(!(await first.survey()).artifacts.includes(artifact.path));
  await transfer(artifact, first);
  await transfer({ ...artifact, pack: null }, second, first);
  const { artifacts, freeMib, hasOneDisk } = await second.survey();
  assert.deepEqual([artifacts, freeMib.data > 0, hasOneDisk], [[artifact.path], true, true]);
  assert.ok(readFileSync(join(root, 'b/opt/regent-lab', artifact.path, 'image.tar')).equals(content));
  await second.uninstall({ withData: true });
  assert.equal(existsSync(join(root, 'b/opt/regent-lab')), false);
});

test('the survey and an operator command find the cluster that a host runs under another name', async (t) => {
  mkdirSync(join(root, 'd/etc/regent-lob'), { recursive: true });
  mkdirSync(join(root, 'd/etc/regent-notes'));
  writeFileSync(join(root, 'd/etc/regent-lob/ledger.json'), '{}');
  assert.deepEqual((await connect('d').survey()).otherClusters, ['lob']);

  t.mock.method(SshHost.prototype, 'spawn', (command: readonly string[]) =>
    new LocalShell('d', {}).spawn(command.map((word) => word.replace(/^\//, `${root}/d/`))),
  );
  const servers = serversOverSsh('lab', { hosts: ['d'], sshUser: undefined, sshConfig: undefined, known: undefined });
  await assert.rejects(servers.refresh(), { code: 'REGENT_NOT_UP', message: /these hosts run the cluster lob$/, next: /^Correct name/ });

  mkdirSync(join(root, 'd/etc/regent-lab'));
  writeFileSync(join(root, 'd/etc/regent-lab/ledger.json'), '{}');
  assert.deepEqual((await connect('d').survey()).otherClusters, ['lob']);
});

test('the lock admits one command, and ends with its connection', async (t) => {
  const [first, second, third] = [connect('c'), connect('c'), connect('c')];
  t.after(() => [first, second, third].forEach((server) => server.close()));
  assert.equal(await first.lock(), 0);
  await assert.rejects(second.lock(), { code: 'REGENT_LOCKED', message: new RegExp(`^c: .*process ${process.pid}`) });
  first.close();
  assert.equal(await third.lock(), 0);
  await assert.rejects(first.findMissing([]), { code: 'REGENT_HOST_LOST' });
});

// Every release starts its own copy, so these calls never cross releases.
test("calls run in the workstation's own version, and each gets its own result or error", async (t) => {
  const { install, secrets } = hostPaths('lab', join(root, 'f'));
  mkdirSync(join(install, 'versions/1/node_modules/.bin'), { recursive: true });
  symlinkSync(process.execPath, join(install, 'versions/1/node_modules/.bin/node'));
  symlinkSync(join(installationRoot, 'src'), join(install, 'versions/1/src'));
  symlinkSync('versions/0', join(install, 'current'));
  const server = connect('f');
  t.after(() => server.close());

  const next = 'Fix the cause, then repeat the command to resume.';
  await assert.rejects(server.call('preview'), { code: 'REGENT_UNEXPECTED', message: /^f: .* has no deployment$/, next });
  const record = { self: 1, deployment: { name: 'lab', hosts: [{ index: 1, seat: 1 }] } } as unknown as HostRecord;
  const large = { key: 'ü\u2028\n'.repeat(500_000) };
  assert.equal(await server.call('store', record, large), undefined);
  assert.equal(readFileSync(secrets, 'utf8'), JSON.stringify(large));

  const [failed, ...others] = [server.call('flush'), server.call('remove', 'absent'), server.call('probe', [], false)];
  await assert.rejects(failed, { code: 'REGENT_MACHINE', message: /^f: sync / });
  assert.deepEqual(await Promise.all(others), [[], null]);

  server.close();
  await assert.rejects(server.call('preview'), { code: 'REGENT_HOST_LOST' });
});

test("a host that lacks the workstation's version fails every call with the reason", async (t) => {
  const server = connect('g');
  t.after(() => server.close());
  const lost = { code: 'REGENT_HOST_LOST', message: /^g: the SSH session ended: .*versions\/1\/node_modules/ };
  await Promise.all([assert.rejects(server.call('preview'), lost), assert.rejects(server.call('flush'), lost)]);
  await assert.rejects(server.call('preview'), lost);
});

test('errors of ssh and sudo name the host and the fix', () => {
  const ssh = new SshHost('a:2222', { sshUser: 'admin' });
  const cases = [
    [255, 'Host key verification failed.', /`ssh -l admin -p 2222 a` once/],
    [255, 'WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!\nHost key verification failed.', /ssh-keygen -R/],
    [255, 'admin@a: Permission denied (publickey).', /ssh-add/],
    [255, 'mux_client_request_session: read from master failed: Broken pipe\r\nFailed to connect to new control master', /overloaded/],
    [1, 'sudo: a password is required', /sudo without a password/],
    [127, 'sh: 1: exec: sudo: not found', /ssh-user to root/],
  ] as const;
  for (const [status, stderr, fix] of cases) {
    const { message, next = '' } = ssh.explain({ exitCode: status, stderr });
    assert.match(message, /^a:2222: /);
    assert.match(next, fix);
  }
});

test('an upload is flushed in small steps, because a store on the same disk waits for each flush', async (t) => {
  const [file, sizes] = [join(root, 'large.tar'), join(root, 'sizes')];
  // /dev/shm may be mounted noexec.
  const script = join(mkdtempSync(join(tmpdir(), 'regent-sync-')), 'sync');
  writeFileSync(script, `#!/bin/sh\ndu -sm ${join(root, 'flushed')} | cut -f 1 >>${sizes}\n`, { mode: 0o755 });
  const path = process.env['PATH'];
  process.env['PATH'] = `${dirname(script)}:${path}`;
  t.after(() => {
    process.env['PATH'] = path;
    rmSync(dirname(script), { recursive: true });
  });
  writeFileSync(file, '');
  truncateSync(file, 40 * 2 ** 20);
  await transfer(imageArtifact('node:2', file), connect('flushed'));
  const flushedMib = readFileSync(sizes, 'utf8').trim().split('\n').map(Number);
  assert.ok(Math.max(...flushedMib) >= 40 && flushedMib.every((mib, k) => mib - (flushedMib[k - 1] ?? 0) <= 20), flushedMib.join());
});
