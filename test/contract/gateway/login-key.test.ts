/** `rotate --login-key`, with real gateways and a real etcd. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { pino } from 'pino';
import { exportSecrets, importSecrets } from '../../../src/adapters/backup/stored-secrets.ts';
import type { EtcdJsonClient } from '../../../src/adapters/clients/etcd-json.ts';
import { accountsKey, LoginStore } from '../../../src/adapters/clients/login-store.ts';
import { deleteContainerState } from '../../../src/adapters/store/delete-container-state.ts';
import { gatewayTokenOf, loginKeyOf } from '../../../src/adapters/store/login-key.ts';
import { rotateLoginKey } from '../../../src/api/routes/keys.ts';
import { Accounts } from '../../../src/daemon/accounts.ts';
import { loginKeyDelivery } from '../../../src/daemon/features/login-key-delivery.ts';
import { SealedCookie } from '../../../src/gateway/logins/credentials.ts';
import { Client } from '../../jupyter/features/users/client.ts';
import { World } from '../../jupyter/features/users/world.ts';
import { until } from '../../support/deadline.ts';
import { noEtcd, start } from '../servers.ts';
import { freePort } from '../../support/free-ports.ts';

describe('a rotation of the login key', { skip: noEtcd }, () => {
  const world = new World();
  let stopDelivery: () => unknown = () => {};

  /** Opens the accounts as another daemon does. */
  function openAccounts(etcd: EtcdJsonClient = world.etcd.client, name = world.key.name): Accounts {
    const settings = { ...world.key, name, baseUrl: '/', logins: true };
    return new Accounts(new LoginStore(etcd, name, loginKeyOf(settings)), settings, world.tokens.current);
  }

  function startDelivery(): void {
    const standby = { accounts: openAccounts(), settings: { logins: true }, log: pino({ enabled: false }) };
    loginKeyDelivery(join(world.folder, 'login-key'), 0o600)({ ...standby, onStop: (hook) => void (stopDelivery = hook) });
  }

  async function logIn(client = world.nobody()): Promise<Client> {
    assert.equal((await client.logIn('alice')).status, 303);
    assert.match((await client.get('login/account')).body, /alice/);
    return client;
  }

  const stored = async () => (await world.etcd.client.get(accountsKey('team')))?.value ?? '';
  const admitsNobody = () =>
    until('the gateway closes', async () => (await world.nobody().get('/.regent/ready')).body.includes('no_accounts'));

  before(async () => {
    await world.startWithoutJupyter();
    startDelivery();
    await world.user('alice');
  });
  after(async () => {
    stopDelivery();
    await world.close();
  });

  test('it keeps the passwords, and nothing that the old key gave works afterwards', async () => {
    const operator = async () =>
      world.nobody().withToken(await gatewayTokenOf({ ...world.key, logins: true }, [world.etcd.url], world.tokens.current.jupyterToken));
    const underOldKey = async (): Promise<Client> => {
      const session = {
        id: 'a',
        name: 'alice',
        stamp: (await world.accounts.change()).accounts[0]?.stamp,
        expiresMs: Date.now() + 3_600_000,
      };
      const [cookie = ''] = new SealedCookie(loginKeyOf(world.key), 'session').headers(session, '/', true);
      assert.match(cookie, /^__Host-.*; Path=\/;.*; Secure$/);
      return Object.assign(world.nobody(), { headers: { cookie } });
    };
    const alice = await logIn();
    const clients = [alice, alice.withToken(await alice.createToken('script')), await operator()];
    const names = async () => Promise.all([...clients, await underOldKey()].map((each) => each.name()));
    const old = await stored();
    assert.deepEqual(await names(), ['alice', 'alice', '(operator)', 'alice']);
    assert.partialDeepStrictEqual(await world.regent('rotate', '--login-key'), { exitCode: 0, stderr: '' });
    assert.deepEqual(await names(), [null, null, null, null]);
    assert.deepEqual([await (await logIn()).name(), await (await operator()).name()], ['alice', '(operator)']);
    assert.equal((await new LoginStore(world.etcd.client, 'team', loginKeyOf(world.key)).snapshot()).logins, null);

    const current = await stored();
    await world.etcd.client.put(accountsKey('team'), old);
    await admitsNobody();
    await assert.rejects(openAccounts().change(), { code: 'REGENT_STORE_CORRUPT' });
    await world.etcd.client.put(accountsKey('team'), current);
    await logIn();
  });

  test('a daemon that dies before or after the transaction leaves working accounts', async () => {
    for (const isApplied of [false, true]) {
      const alice = await logIn();
      stopDelivery();
      const transaction: EtcdJsonClient['transaction'] = async (...args) => {
        if (isApplied) await world.etcd.client.transaction(...args);
        throw new Error('killed');
      };
      await assert.rejects(openAccounts({ ...world.etcd.client, transaction }).rotateKey(), /killed/);
      if (isApplied) await admitsNobody();
      startDelivery();
      await world.startDaemon();
      assert.deepEqual([await alice.name(), await (await logIn()).name()], [isApplied ? null : 'alice', 'alice']);
    }
  });

  test('a gateway that has missed it is named', async () => {
    const record = { name: 'far:443', host: 'far', bootId: '', pid: 1, version: null };
    await world.accounts.store.putGateway('far', record);
    const { exitCode, stderr } = await world.regent('rotate', '--login-key');
    await world.accounts.store.deleteGateway('far');
    assert.equal(exitCode, 1);
    assert.match(stderr, /do not use it yet: far:443\n/);
  });

  test('`regent gateway` finds the key at its start and after a rotation', async (t) => {
    const port = await freePort();
    const flags = {
      name: 'team',
      'infra-etcd': world.etcd.url,
      'key-file': world.key.keyFile,
      pool: '10.60.0.0/16',
      listen: `127.0.0.1:${port}`,
    };
    const args = ['gateway', '--logins', ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)];
    const { child, ended, output } = start(process.execPath, [join(import.meta.dirname, '../../../src/bin/regent.ts'), ...args]);
    t.after(() => (child.kill(), ended));
    await until('it listens', () => output().includes('listening') || child.exitCode !== null, 60_000);
    assert.equal(child.exitCode, null, output());
    await logIn(new Client(port));
    const old = await stored();
    assert.deepEqual(await world.api.call(rotateLoginKey, undefined), { unconfirmed: [] });
    assert.equal(await (await logIn(new Client(port))).copy(world.gateway.port).name(), 'alice');
    const current = await stored();
    t.after(() => world.etcd.client.put(accountsKey('team'), current));
    await world.etcd.client.put(accountsKey('team'), old);
    await until('it refuses the replaced key', () => output().includes('has been replaced'));
  });

  test('a backup and `down` keep the new key', async () => {
    const store = { servers: [world.etcd.url], clusterName: 'team', keyFile: world.key.keyFile };
    await importSecrets({ ...store, clusterName: 'copy' }, await exportSecrets(store));
    await deleteContainerState(store.servers, 'copy', store.keyFile, false);
    const read = (accounts: Accounts) => accounts.withKey(async ({ id }) => [id, await accounts.store.update((all) => all)]);
    assert.deepEqual(await read(openAccounts(undefined, 'copy')), await read(world.accounts));
  });
});
