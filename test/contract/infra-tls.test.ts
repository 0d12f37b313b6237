/** An infra etcd that answers to certificates alone, asked as the daemon, the gateway, Felix and the CNI plugin ask it. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { openEtcdAuthority, type EtcdAuthority } from '../../src/adapters/etcd/authority.ts';
import { issueCertificate, makeTlsAuthority } from '../../src/adapters/tls/authority.ts';
import { createEtcdJsonClient, EtcdError, type EtcdServers, type EtcdAccess } from '../../src/adapters/clients/etcd-json.ts';
import { memorySecrets } from '../memory-secrets.ts';
import { stopEtcdProcess, eventually, spawnEtcd, type EtcdProcess } from './ports/real-etcd.ts';
import { noEtcd } from './servers.ts';

describe('an infra etcd that speaks TLS', { skip: noEtcd }, () => {
  const address = '127.60.1.9';
  const endpoints = [`https://${address}:2379`];
  const folder = mkdtempSync(join(tmpdir(), 'regent-infra-tls-'));
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  let etcd: EtcdProcess;
  let known: EtcdAccess & { readonly endpoints: readonly string[] };
  let ca: string;
  let authority: EtcdAuthority;
  before(async () => {
    authority = await openEtcdAuthority('infra', memorySecrets());
    etcd = spawnEtcd('infra', address, ['--initial-cluster', `infra=https://${address}:2380`], authority);
    const { certificate, privateKey } = authority.issueClient();
    ca = file('ca.pem', authority.certificate);
    known = { endpoints, ca, cert: file('cert.pem', certificate), key: file('key.pem', privateKey) };
    await eventually(() => createEtcdJsonClient(known, 1_000).get('ready'));
  });
  after(async () => {
    await stopEtcdProcess(etcd);
    rmSync(folder, { recursive: true });
  });

  test('answers questions and tells of changes', async () => {
    const client = createEtcdJsonClient(known);
    const { revision } = await client.list('k/');
    const told = new Promise<readonly string[]>((resolve, reject) => {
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
    assert.deepEqual(await told, ['one']);
    await client.deleteAll('k/');
    assert.deepEqual((await client.list('k/')).keys, []);
  });

  test('refuses a client without a certificate, with one of another authority, and is refused where it is another', async () => {
    const strange = makeTlsAuthority('etcd of infra');
    const { certificate, privateKey } = issueCertificate(strange, { subject: 'regent', uses: ['client'] });
    const asked: readonly EtcdServers[] = [
      { endpoints, ca },
      { endpoints, ca, cert: file('strange.pem', certificate), key: file('strange-key.pem', privateKey) },
      { ...known, endpoints, ca: file('other-ca.pem', strange.certificate) },
      { ...known, endpoints, ca: undefined },
      [`http://${address}:2379`],
    ];
    for (const servers of asked) await assert.rejects(createEtcdJsonClient(servers, 1_000).get('k'), EtcdError);
  });

  test("takes a container's certificate for a member's from that container's address only", async () => {
    const asksMembers = (name: string): Promise<number> =>
      new Promise((resolve, reject) => {
        const { certificate, privateKey } = issueCertificate(authority, {
          subject: 'c-s0-g1-i1',
          names: [name],
          uses: ['server', 'client'],
        });
        get(
          `https://${address}:2380/members`,
          { ca: authority.certificate, cert: certificate, key: privateKey, agent: false },
          (answer) => {
            answer.resume();
            resolve(answer.statusCode ?? 0);
          },
        ).on('error', reject);
      });
    assert.equal(await asksMembers('127.0.0.1'), 200);
    await assert.rejects(asksMembers('10.60.0.1'));
  });

  test('is asked with the new certificate once the file is another', async () => {
    const cert = file('renewed.pem', 'none yet');
    const key = file('renewed-key.pem', 'none yet');
    const client = createEtcdJsonClient({ endpoints, ca, cert, key }, 1_000);
    await assert.rejects(client.get('k'));
    copyFileSync(join(folder, 'cert.pem'), cert);
    copyFileSync(join(folder, 'key.pem'), key);
    assert.equal(await client.get('k'), null);
  });
});
