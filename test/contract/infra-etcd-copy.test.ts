/** After a power loss, an infra etcd keeps its own files if they are intact, and is otherwise restored from its copy. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { openEtcdAuthority } from '../../src/adapters/etcd/authority.ts';
import { createEtcdJsonClient } from '../../src/adapters/clients/etcd-json.ts';
import { snapshotInfraEtcd, repairInfraEtcd } from '../../src/modes/local/control-plane/infra-etcd-snapshot.ts';
import { memorySecrets } from '../support/memory-secrets.ts';
import { stopEtcdProcess, eventually, etcdctl, spawnEtcd } from './ports/real-etcd.ts';
import { noEtcd, start } from './servers.ts';
import { localInfraEtcd } from '../../src/modes/local/control-plane/control-plane.ts';
import { createInfraCertificates, infraEtcdOf } from '../../src/modes/local/control-plane/infra-etcd.ts';
import type { LocalCluster } from '../../src/modes/local/description.ts';
import type { LocalSettings } from '../../src/modes/local/settings/settings.ts';
import { command, tryCommand } from '../../src/util/process.ts';
import { ci } from '../support/tags.ts';

describe('an infra etcd after a power loss', { skip: noEtcd }, async () => {
  const address = '127.60.1.10';
  const peerUrl = `https://${address}:2380`;
  const authority = await openEtcdAuthority('infra', memorySecrets());
  let folder = '';
  const data = (): string => join(folder, 'infra-etcd');
  beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'regent-infra-copy-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  /** Runs an etcd on the data folder withEtcd `work`, and then sends it SIGKILL. */
  async function withEtcd<T>(work: (servers: Parameters<typeof createEtcdJsonClient>[0]) => Promise<T>): Promise<T> {
    const etcd = spawnEtcd('infra', address, ['--initial-cluster', `infra=${peerUrl}`, '--data-dir', data()], authority);
    const file = (name: string, text: string): string => {
      writeFileSync(join(folder, name), text, { mode: 0o600 });
      return join(folder, name);
    };
    const { certificate, privateKey } = authority.issueClient();
    const tls = { ca: file('ca.pem', authority.certificate), cert: file('cert.pem', certificate), key: file('key.pem', privateKey) };
    const servers = { endpoints: [`https://${address}:2379`], ...tls };
    try {
      await eventually(() => createEtcdJsonClient(servers, 1_000).get('ready'));
      return await work(servers);
    } finally {
      await stopEtcdProcess(etcd);
    }
  }
  const put = (value: string) =>
    withEtcd(async (servers) => {
      await createEtcdJsonClient(servers).put('k', value);
      await snapshotInfraEtcd(folder, servers, etcdctl);
    });
  const read = () => withEtcd(async (servers) => (await createEtcdJsonClient(servers).get('k'))?.value);
  const reboot = (): void => writeFileSync(join(folder, 'infra-etcd.boot'), 'another boot');
  /** Zeroes all but bbolt's two meta pages, as if they had not reached the disk before the power loss. */
  const corruptDatabase = (): void => {
    const file = join(data(), 'member/snap/db');
    const kept = 2 * 4096;
    const pages = readFileSync(file).fill(0, kept);
    writeFileSync(file, pages);
  };
  const repair = () => repairInfraEtcd(folder, peerUrl, etcdctl);

  test('keeps the unsynced data of an earlier release if its database is intact, even if its log is torn', async () => {
    assert.equal(await repair(), null, 'there is none yet');
    await put('one');
    renameSync(join(folder, 'infra-etcd.snapshot'), join(folder, 'infra-etcd.copy'));
    reboot();
    for (const log of readdirSync(join(data(), 'member/wal'))) writeFileSync(join(data(), 'member/wal', log), 'torn');
    assert.equal(await repair(), null);
    assert.equal(await read(), 'one');
    assert.ok(!existsSync(join(folder, 'infra-etcd.copy')), 'the next repair must keep the log');
  });

  test('keeps a write that it has acknowledged just before', { ...ci, skip: process.getuid?.() !== 0 && 'needs root' }, async () => {
    const [stateDir, disk, cut] = [join(folder, 'state'), join(folder, 'disk'), join(folder, 'cut')];
    const cluster = { name: 'cut', runDir: folder, stateDir, hostAddress: address } as LocalCluster;
    const [program = '', ...args] = localInfraEtcd(cluster, { etcdProgram: join(dirname(etcdctl), 'etcd') } as LocalSettings).command;
    createInfraCertificates(cluster);
    const { login: _, ...servers } = infraEtcdOf(cluster, 'root');
    const client = createEtcdJsonClient(servers, 5_000);
    async function boot(image: string, work: () => Promise<unknown>): Promise<void> {
      await command('mount', ['-o', 'loop', image, stateDir]);
      await using unmount = new AsyncDisposableStack();
      unmount.defer(async () => {
        await tryCommand('umount', [stateDir]);
      });
      rmSync(join(stateDir, 'infra-etcd.boot'), { force: true });
      assert.equal(await repairInfraEtcd(stateDir, peerUrl, etcdctl), null);
      const etcd = start(program, args);
      unmount.defer(async () => {
        etcd.child.kill('SIGKILL');
        await etcd.ended;
      });
      await eventually(() => client.get('ready'));
      await work();
    }
    await command('sh', ['-ec', 'mkdir "$1"; truncate -s 256M "$2"; mkfs.ext4 -q "$2"', 'sh', stateDir, disk]);
    await boot(disk, async () => {
      await client.put('user', 'present');
      await snapshotInfraEtcd(stateDir, servers, etcdctl);
      await client.put('user', 'removed');
      // The image has only what the file system has written to its device.
      await command('cp', ['--sparse=always', disk, cut]);
    });
    await boot(cut, async () => assert.equal((await client.get('user'))?.value, 'removed'));
  });

  test('is restored from the copy if its database is corrupt, which is reported', async () => {
    await put('one');
    reboot();
    corruptDatabase();
    assert.match((await repair()) ?? '', /^the infra etcd is corrupt: restored its copy of 20.*Z$/);
    assert.equal(await read(), 'one');
    assert.equal(await repair(), null, 'once');
  });

  test('starts empty if the copy is corrupt too, which is reported', async () => {
    await put('one');
    reboot();
    corruptDatabase();
    writeFileSync(join(folder, 'infra-etcd.snapshot'), 'torn');
    assert.match((await repair()) ?? '', /it starts empty, with a new token and new keys/);
    assert.ok(!existsSync(data()));
  });

  test('is repaired by the next call after an interruption', async () => {
    await put('one');
    reboot();
    cpSync(data(), join(folder, 'infra-etcd.former'), { recursive: true });
    rmSync(data(), { recursive: true });
    mkdirSync(join(folder, 'infra-etcd.mended'));
    assert.equal(await repair(), null);
    assert.equal(await read(), 'one');
  });

  test("keeps its data whatever etcdctl settings the caller's environment has, and if etcdctl cannot run", async (t) => {
    await put('one');
    reboot();
    await assert.rejects(repairInfraEtcd(folder, peerUrl, join(folder, 'missing')), /cannot check .*ENOENT/);
    process.env['ETCDCTL_API'] = '2';
    t.after(() => delete process.env['ETCDCTL_API']);
    assert.equal(await repair(), null);
    assert.equal(await read(), 'one');
  });

  test('is not checked again until the next boot', async () => {
    await put('one');
    await repair();
    corruptDatabase();
    assert.equal(await repair(), null);
    assert.ok(existsSync(data()));
  });
});
