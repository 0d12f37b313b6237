/** An infra etcd whose machine lost its power goes on with its own files where they are whole, and with its copy where they are not. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { openEtcdAuthority } from '../../src/adapters/etcd/authority.ts';
import { createEtcdJsonClient } from '../../src/adapters/clients/etcd-json.ts';
import { copyInfraEtcd, mendInfraEtcd } from '../../src/targets/local/infra-etcd-copy.ts';
import { memorySecrets } from '../memory-secrets.ts';
import { stopEtcdProcess, eventually, etcdctl, spawnEtcd } from './ports/real-etcd.ts';
import { noEtcd } from './servers.ts';

describe('an infra etcd after a power loss', { skip: noEtcd }, async () => {
  const address = '127.60.1.10';
  const peerUrl = `https://${address}:2380`;
  const authority = await openEtcdAuthority('infra', memorySecrets());
  let folder = '';
  const data = (): string => join(folder, 'infra-etcd');
  beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'regent-infra-copy-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  /** Runs an etcd on the data folder, as long as the work takes, and ends it with SIGKILL. */
  async function during<T>(work: (servers: Parameters<typeof createEtcdJsonClient>[0]) => Promise<T>): Promise<T> {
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
    during(async (servers) => {
      await createEtcdJsonClient(servers).put('k', value);
      await copyInfraEtcd(folder, servers, etcdctl);
    });
  const read = () => during(async (servers) => (await createEtcdJsonClient(servers).get('k'))?.value);
  const startMachineAnew = (): void => writeFileSync(join(folder, 'infra-etcd.boot'), 'another start');
  /** All pages but the two that say where the others are: the disk did not get them before the power was gone. */
  const breakDatabase = (): void => {
    const file = join(data(), 'member/snap/db');
    const kept = 2 * 4096;
    const pages = readFileSync(file).fill(0, kept);
    writeFileSync(file, pages);
  };
  const mend = () => mendInfraEtcd(folder, peerUrl, etcdctl);

  test('keeps what it held where its files are whole, also where its log ends in the middle', async () => {
    assert.equal(await mend(), null, 'there is none yet');
    await put('one');
    startMachineAnew();
    for (const log of readdirSync(join(data(), 'member/wal'))) writeFileSync(join(data(), 'member/wal', log), 'torn');
    assert.equal(await mend(), null);
    assert.equal(await read(), 'one');
  });

  test('goes on with the copy where its files are broken, and that is said', async () => {
    await put('one');
    startMachineAnew();
    breakDatabase();
    assert.match((await mend()) ?? '', /^a power loss corrupted the infra etcd: restored its copy of 20.*Z$/);
    assert.equal(await read(), 'one');
    assert.equal(await mend(), null, 'once');
  });

  test('begins anew where the copy is broken, too, and that is said', async () => {
    await put('one');
    startMachineAnew();
    breakDatabase();
    writeFileSync(join(folder, 'infra-etcd.copy'), 'torn');
    assert.match((await mend()) ?? '', /it starts empty, with a new token and new keys/);
    assert.ok(!existsSync(data()));
  });

  test('is mended by the next call where this one was interrupted', async () => {
    await put('one');
    startMachineAnew();
    cpSync(data(), join(folder, 'infra-etcd.former'), { recursive: true });
    rmSync(data(), { recursive: true });
    mkdirSync(join(folder, 'infra-etcd.mended'));
    assert.equal(await mend(), null);
    assert.equal(await read(), 'one');
  });

  test("keeps its data whatever etcdctl settings the caller's environment has, and if etcdctl cannot run", async (t) => {
    await put('one');
    startMachineAnew();
    await assert.rejects(mendInfraEtcd(folder, peerUrl, join(folder, 'missing')), /cannot check .*ENOENT/);
    process.env['ETCDCTL_API'] = '2';
    t.after(() => delete process.env['ETCDCTL_API']);
    assert.equal(await mend(), null);
    assert.equal(await read(), 'one');
  });

  test('is left alone while the machine is the same', async () => {
    await put('one');
    await mend();
    breakDatabase();
    assert.equal(await mend(), null);
    assert.ok(existsSync(data()));
  });
});
