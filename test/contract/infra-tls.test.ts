/** The etcd client of the daemon, the gateway, Felix and the CNI plugin, against an infra etcd that requires client certificates. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { openEtcdAuthority, type EtcdAuthority } from '../../src/adapters/etcd/authority.ts';
import { issueCertificate, makeTlsAuthority } from '../../src/adapters/tls/authority.ts';
import { createEtcdJsonClient, EtcdError, type EtcdServers, type EtcdAccess } from '../../src/adapters/clients/etcd-json.ts';
import { memorySecrets } from '../support/memory-secrets.ts';
import { stopEtcdProcess, eventually, spawnEtcd, type EtcdProcess } from './ports/real-etcd.ts';
import { noEtcd } from './servers.ts';

describe('an infra etcd with TLS', { skip: noEtcd }, () => {
  const address = '127.60.1.9';
  const endpoints = [`https://${address}:2379`];
  const folder = mkdtempSync(join(tmpdir(), 'regent-infra-tls-'));
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  let etcd: EtcdProcess;
  let access: EtcdAccess & { readonly endpoints: readonly string[] };
  let ca: string;
  let authority: EtcdAuthority;
  before(async () => {
    authority = await openEtcdAuthority('infra', memorySecrets());
    etcd = spawnEtcd('infra', address, ['--initial-cluster', `infra=https://${address}:2380`], authority);
    const { certificate, privateKey } = authority.issueClient();
    ca = file('ca.pem', authority.certificate);
    access = { endpoints, ca, cert: file('cert.pem', certificate), key: file('key.pem', privateKey) };
    await eventually(() => createEtcdJsonClient(access, 1_000).get('ready'));
  });
  after(async () => {
    await stopEtcdProcess(etcd);
    rmSync(folder, { recursive: true });
  });

  test('serves requests and watches', async () => {
    const client = createEtcdJsonClient(access);
    const { revision } = await client.list('k/');
    const values = new Promise<readonly string[]>((resolve, reject) => {
      const watch = client.watch(
        'k/',
        String(BigInt(revision) + 1n),
        (events) => {
          watch.stop();
          resolve(events.map(({ value }) => value));
        },
        reject,
      );
    });
    await client.put('k/1', 'one');
    assert.deepEqual(await values, ['one']);
    await client.deleteAll('k/');
    assert.deepEqual((await client.list('k/')).keys, []);
  });

  test('rejects a client without a certificate of its CA, and is rejected by a client that trusts another CA', async () => {
    const foreign = makeTlsAuthority('etcd of infra');
    const { certificate, privateKey } = issueCertificate(foreign, { subject: 'regent', uses: ['client'] });
    const rejected: readonly EtcdServers[] = [
      { endpoints, ca },
      { endpoints, ca, cert: file('foreign.pem', certificate), key: file('foreign-key.pem', privateKey) },
      { ...access, endpoints, ca: file('other-ca.pem', foreign.certificate) },
      { ...access, endpoints, ca: undefined },
      [`http://${address}:2379`],
    ];
    for (const servers of rejected) await assert.rejects(createEtcdJsonClient(servers, 1_000).get('k'), EtcdError);
  });

  test('accepts a peer certificate only from the address that it names', async () => {
    const listMembersAs = (name: string): Promise<number> =>
      new Promise((resolve, reject) => {
        const { certificate, privateKey } = issueCertificate(authority, {
          subject: 'c-s0-g1-i1',
          names: [name],
          uses: ['server', 'client'],
        });
        get(
          `https://${address}:2380/members`,
          { ca: authority.certificate, cert: certificate, key: privateKey, agent: false },
          (response) => {
            response.resume();
            resolve(response.statusCode ?? 0);
          },
        ).on('error', reject);
      });
    assert.equal(await listMembersAs('127.0.0.1'), 200);
    await assert.rejects(listMembersAs('10.60.0.1'));
  });

  test('gets the new client certificate once its file is replaced', async () => {
    const cert = file('renewed.pem', 'none yet');
    const key = file('renewed-key.pem', 'none yet');
    const client = createEtcdJsonClient({ endpoints, ca, cert, key }, 1_000);
    await assert.rejects(client.get('k'));
    copyFileSync(join(folder, 'cert.pem'), cert);
    copyFileSync(join(folder, 'key.pem'), key);
    assert.equal(await client.get('k'), null);
  });
});
