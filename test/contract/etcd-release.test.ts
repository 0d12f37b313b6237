/** The etcd that Regent ships has the fixes that fencing and authorization need, and opens the data of Debian 13's etcd, which earlier releases ran. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { createEtcdJsonClient, type EtcdJsonClient } from '../../src/adapters/clients/etcd-json.ts';
import { compileEtcd, installEtcd } from '../../src/host/image/etcd-layer.ts';
import { cacheDirectory, nodeImage } from '../../src/host/image/image.ts';
import { until } from '../support/deadline.ts';
import { start } from './servers.ts';
import { freePort } from '../support/free-ports.ts';
import { slow } from '../support/tags.ts';
import { noNode, NodeRoot } from './ports/real-node.ts';

const run = (program: string, ...args: string[]): string => execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' });

function assertPatched(bin: string): void {
  for (const program of ['etcd', 'etcdctl', 'etcdutl']) {
    const version = run(join(bin, program), program === 'etcd' ? '--version' : 'version');
    assert.ok(Number(/version: 3\.5\.(\d+)/i.exec(version)?.[1]) >= 37, version);
  }
}

async function withEtcd<T>(bin: string, data: string, use: (client: EtcdJsonClient, url: string) => Promise<T>): Promise<T> {
  const url = `http://127.0.0.1:${await freePort()}`;
  const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, '--listen-peer-urls=http://127.0.0.1:0'];
  const etcd = start(join(bin, 'etcd'), [`--data-dir=${data}`, '--quota-backend-bytes=1000000', '--bcrypt-cost=4', ...urls]);
  const client = createEtcdJsonClient([url], 5_000);
  try {
    await until('etcd answers', () => client.list('/').catch(() => null));
    return await use(client, url);
  } finally {
    etcd.child.kill('SIGKILL');
    await etcd.ended;
  }
}

describe('the shipped etcd', { skip: noNode }, () => {
  const shipped = join(cacheDirectory(), 'bin');
  const folder = mkdtempSync(join(tmpdir(), 'regent-etcd-release-'));
  after(() => rmSync(folder, { recursive: true, force: true }));

  test('is 3.5.37 or later in the containers and for the infra etcd', (t) => {
    const root = new NodeRoot();
    t.after(() => root.remove());
    assertPatched(join(root.image, 'usr/bin'));
    assertPatched(shipped);
  });

  test('refuses the same deletions at its quota as below it', async () => {
    await withEtcd(shipped, join(folder, 'quota'), async (client, url) => {
      const etcdctl = (...args: string[]): string => run(join(shipped, 'etcdctl'), `--endpoints=${url}`, ...args);
      await client.put('/lease', 'held');
      for (const user of ['root', 'notebook', 'reader']) {
        etcdctl('user', 'add', `${user}:secret`);
        etcdctl('role', 'add', user);
        etcdctl('user', 'grant-role', user, user);
      }
      etcdctl('role', 'grant-permission', 'notebook', '--prefix', 'readwrite', '/own/');
      etcdctl('role', 'grant-permission', 'reader', '--prefix', 'read', '/');
      etcdctl('auth', 'enable');
      const assertRefusals = (): void => {
        for (const user of ['notebook', 'reader'])
          for (const range of [['--prefix', ''], ['/lease']])
            assert.throws(() => etcdctl(`--user=${user}:secret`, 'del', ...range), /permission denied/);
        assert.equal(etcdctl('--user=root:secret', 'get', '/lease', '--print-value-only'), 'held\n');
      };
      assertRefusals();
      assert.throws(() => {
        for (let k = 0; k < 100; k++) etcdctl('--user=notebook:secret', 'put', '/own/large', 'x'.repeat(100_000));
      }, /database space exceeded/);
      assertRefusals();
      assert.equal(etcdctl('--user=notebook:secret', 'del', '/own/large'), '1\n');
    });
  });

  test('replaces the programs that an earlier release left in the cache', async () => {
    mkdirSync(join(folder, 'bin'));
    for (const program of ['etcd', 'etcdctl']) writeFileSync(join(folder, 'bin', program), 'outdated');
    await installEtcd(folder, nodeImage().etcdPath);
    assertPatched(join(folder, 'bin'));
  });

  test("opens a data directory and a snapshot written by Debian 13's etcd", async () => {
    run('tar', '-xf', nodeImage().basePath, '-C', folder, './usr/bin/etcd', './usr/bin/etcdctl');
    const [data, snapshot, restored] = [join(folder, 'data'), join(folder, 'snapshot.db'), join(folder, 'restored')];
    await withEtcd(join(folder, 'usr/bin'), data, async (client, url) => {
      await client.put('/key', 'value');
      run(join(folder, 'usr/bin/etcdctl'), `--endpoints=${url}`, 'snapshot', 'save', snapshot);
    });
    run(join(shipped, 'etcdutl'), 'snapshot', 'restore', snapshot, `--data-dir=${restored}`);
    for (const directory of [data, restored])
      assert.equal((await withEtcd(shipped, directory, (client) => client.get('/key')))?.value, 'value');
  });

  test("shares a cluster and data directories with Debian 13's etcd, and its compilation reports progress", slow, async () => {
    const compiled = join(folder, 'compiled');
    const lines: string[] = [];
    await compileEtcd(folder, compiled, (line) => lines.push(line));
    assertPatched(compiled);
    assert.ok(lines.filter((line) => /^compiling Go package \d+ of \d+$/.test(line)).length >= 5, lines.join('\n'));

    run('tar', '-xf', nodeImage().basePath, '-C', folder, './usr/bin/etcd');
    const older = join(folder, 'usr/bin');
    const address = async (): Promise<string> => `http://127.0.0.1:${await freePort()}`;
    const members = await Promise.all(['a', 'b'].map(async (name) => ({ name, peer: await address(), url: await address() })));
    const cluster = `--initial-cluster=${members.map(({ name, peer }) => `${name}=${peer}`).join(',')}`;
    const clients = members.map(({ url }) => createEtcdJsonClient([url], 5_000));
    // The second round upgrades one member and rolls back the other.
    for (const [round, bins] of [[older, compiled] as const, [compiled, older] as const].entries()) {
      const running = members.map(({ name, peer, url }, k) =>
        start(join(bins[k] ?? '', 'etcd'), [
          `--name=${name}`,
          `--data-dir=${join(folder, name)}`,
          cluster,
          `--listen-peer-urls=${peer}`,
          `--initial-advertise-peer-urls=${peer}`,
          `--listen-client-urls=${url}`,
          `--advertise-client-urls=${url}`,
        ]),
      );
      for (const [k, client] of clients.entries()) {
        await until('etcd answers', () => client.list('/').catch(() => null));
        await client.put(`/${round}/${k}`, 'value');
      }
      for (const client of clients) for (const key of ['/0/0', '/0/1', `/${round}/0`, `/${round}/1`]) assert.ok(await client.get(key), key);
      for (const { child } of running) child.kill('SIGKILL');
      await Promise.all(running.map(({ ended }) => ended));
    }
  });
});
