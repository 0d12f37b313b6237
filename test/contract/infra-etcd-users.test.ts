/** The permissions of each program of a local cluster, in a real infra etcd. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { openEtcdAuthority } from '../../src/adapters/etcd/authority.ts';
import { issueCertificate } from '../../src/adapters/tls/authority.ts';
import { createEtcdJsonClient, type EtcdAccess, type EtcdJsonClient } from '../../src/adapters/clients/etcd-json.ts';
import { enableInfraEtcdAuth, loginFile, createLogins } from '../../src/modes/local/control-plane/infra-etcd-users.ts';
import type { InfraUser } from '../../src/host/infra-etcd.ts';
import { memorySecrets } from '../support/memory-secrets.ts';
import { within } from '../support/deadline.ts';
import { stopEtcdProcess, eventually, etcdctl, spawnEtcd, type EtcdProcess } from './ports/real-etcd.ts';
import { noEtcd } from './servers.ts';

describe('the users of an infra etcd', { skip: noEtcd }, () => {
  const address = '127.60.1.12';
  const stateDir = mkdtempSync(join(tmpdir(), 'regent-infra-users-'));
  let etcd: EtcdProcess;
  let access: EtcdAccess & { readonly endpoints: readonly string[] };
  let asRoot: typeof access;
  const cluster = () => ({ name: 'demo', stateDir, infraEtcd: { ...access, login: loginFile(stateDir, 'root') } });
  const as = (user: InfraUser): EtcdJsonClient => createEtcdJsonClient({ ...access, login: loginFile(stateDir, user) }, 2_000);

  before(async () => {
    const authority = await openEtcdAuthority('infra', memorySecrets());
    const options = ['--initial-cluster', `infra=https://${address}:2380`, '--bcrypt-cost', '4'];
    etcd = spawnEtcd('infra', address, options, authority);
    const file = (name: string, text: string): string => {
      writeFileSync(join(stateDir, name), text, { mode: 0o600 });
      return join(stateDir, name);
    };
    const ca = file('ca.pem', authority.certificate);
    const accessAs = (subject: string) => {
      const { certificate, privateKey } = issueCertificate(authority, { subject, uses: ['client'] });
      const own = file(`${subject}.pem`, certificate + privateKey);
      return { endpoints: [`https://${address}:2379`], ca, cert: own, key: own };
    };
    access = accessAs('');
    asRoot = accessAs('root');
    await eventually(() => createEtcdJsonClient(access, 1_000).get('ready'));
    createLogins(stateDir);
    await enableInfraEtcdAuth(cluster(), etcdctl, asRoot);
  });
  after(async () => {
    await stopEtcdProcess(etcd);
    rmSync(stateDir, { recursive: true });
  });

  test('each has the permissions that its program needs', async () => {
    await as('daemon').put('/regent/demo/exposure', 'open');
    const gateway = as('gateway');
    const lease = await gateway.grantLease(60);
    await gateway.put('/regent/demo/gateway/1', 'it follows', lease);
    assert.equal((await gateway.list('/regent/demo/exposure')).keys.length, 1);
    assert.equal((await as('daemon').list('/regent/demo/gateway/')).keys[0]?.value, 'it follows');
    await gateway.revokeLease(lease);
    await as('calico').put('/calico/resources/v3/x', '{}');
    await as('root').deleteAll('/calico/');
  });

  test('any other request is denied, as is one without a login', async () => {
    const refused: readonly (() => Promise<unknown>)[] = [
      () => as('gateway').put('/regent/demo/exposure', 'to a listener of its own'),
      () => as('gateway').list('/regent/demo/secrets/'),
      () => as('calico').get('/regent/demo/exposure'),
      () => as('calico').list('/'),
      () => as('daemon').put('/regent/other/exposure', 'x'),
      () => as('daemon').put('/calico/resources/v3/x', '{}'),
      () => as('daemon').manage('disable', {}),
    ];
    for (const call of refused) await assert.rejects(call(), /permission denied/);
    await assert.rejects(createEtcdJsonClient(access, 2_000).get('/regent/demo/exposure'), /permission denied/);
    const reason = new Promise<string>((resolve) =>
      as('calico').watch('/regent/', '1', () => assert.fail('an event was delivered'), resolve),
    );
    assert.match(await within('the watch is refused', reason, 3_000), /permission denied/);
  });

  test('a client whose token is no longer valid logs in again', async () => {
    const daemon = as('daemon');
    await daemon.put('/regent/demo/names', '1');
    // Any change to a user invalidates that user's tokens.
    await as('root').manage('user/grant', { user: 'daemon', role: 'gateway' });
    await daemon.put('/regent/demo/names', '2');
    assert.equal((await daemon.get('/regent/demo/names'))?.value, '2');
  });

  test('a client that connected while authentication was disabled logs in once it is enabled', async () => {
    await as('root').manage('disable', {});
    const [daemon, root] = [as('daemon'), as('root')];
    await daemon.put('/regent/demo/names', 'anonymous');
    await root.get('/regent/demo/names');
    await enableInfraEtcdAuth(cluster(), etcdctl, asRoot);
    assert.equal((await daemon.get('/regent/demo/names'))?.value, 'anonymous');
    await root.manage('user/list', {});
  });

  test('a client that is denied logs in as the user that its login file names now', async () => {
    const login = join(stateDir, 'replaced-login');
    copyFileSync(loginFile(stateDir, 'calico'), login);
    const client = createEtcdJsonClient({ ...access, login }, 2_000);
    await assert.rejects(client.put('/regent/demo/names', 'as calico'), /permission denied/);
    copyFileSync(loginFile(stateDir, 'daemon'), login);
    await client.put('/regent/demo/names', 'as daemon');
  });

  test('lost passwords are replaced, and the data is kept', async () => {
    await as('daemon').put('/regent/demo/orders', 'kept');
    rmSync(join(stateDir, 'infra-etcd-logins'), { recursive: true });
    createLogins(stateDir);
    await assert.rejects(as('daemon').get('/regent/demo/orders'), /invalid user ID or password/);
    await enableInfraEtcdAuth(cluster(), etcdctl, asRoot);
    assert.equal((await as('daemon').get('/regent/demo/orders'))?.value, 'kept');
    await assert.rejects(as('gateway').get('/regent/demo/orders'), /permission denied/);
  });
});
