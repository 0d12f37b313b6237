/** Accounts, tokens and sessions, through the command line and HTTP. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { exportSecrets, importSecrets } from '../../../../src/adapters/backup/stored-secrets.ts';
import { LoginStore } from '../../../../src/adapters/clients/login-store.ts';
import { deleteContainerState } from '../../../../src/adapters/store/delete-container-state.ts';
import { loginKeyOf } from '../../../../src/adapters/store/login-key.ts';
import { addUser, listUsers, removeUser, resetUser, setUserRole } from '../../../../src/api/routes/users.ts';
import { runCell } from '../../../../src/operations/verify/jupyter-probe.ts';
import { longCellTimeout, until, within } from '../../../support/deadline.ts';
import { slow } from '../../../support/tags.ts';
import { TcpProxy } from '../../../contract/servers.ts';
import { pathOf } from './client.ts';
import type { World } from './world.ts';

export function accountTests(world: World): void {
  const hasEvent = (code: string, fields: object): Promise<unknown> =>
    until(`the event ${code}`, () =>
      world.events.some(
        (event) => event.code === code && Object.entries(fields).every(([key, value]) => Reflect.get(event.fields, key) === value),
      ),
    );

  test('`users add` prints a link that sets the password, and the name then matches in any case', async () => {
    const { stdout, stderr, exitCode } = await world.regent('users', 'add', 'Alice', '--role', 'editor');
    assert.equal(exitCode, 0, stderr);
    const link = /^http\S+/m.exec(stdout)?.[0] ?? assert.fail(stdout);
    const alice = world.nobody();
    assert.match((await alice.get(pathOf(link))).body, /value="alice"/);
    assert.equal((await alice.accept(link, 'too short')).status, 400);
    const accepted = await alice.accept(link);
    assert.equal(accepted.headers.location, world.base);
    assert.match(accepted.headers['set-cookie']?.[0] ?? '', /; HttpOnly; SameSite=Strict$/);
    assert.equal(await alice.name(), 'alice');
    const again = world.nobody();
    await again.logIn(' ALICE ');
    assert.equal(await again.name(), 'alice');
    await assert.rejects(world.invite('aLiCe'), /exists/);
    await hasEvent('login.accepted', { user: 'alice', method: 'password', address: '127.0.0.1' });
    await hasEvent('user.changed', { user: 'alice', change: 'password set' });
    const { users } = JSON.parse((await world.regent('users', 'list', '--json')).stdout);
    assert.deepEqual(users[0], { name: 'alice', role: 'editor', hasPassword: true, hasSso: false, isInvited: false, tokens: [] });
  });

  test('a link expires', async () => {
    const { invitation } = await world.api.call(addUser, { name: 'late', role: 'viewer', lifetimeMs: 1_000 });
    await until('the link has expired', () => Date.now() > invitation.expiresAtMs);
    assert.equal((await world.nobody().accept(invitation.url)).status, 403);
  });

  test('an unknown name and a wrong password get the same answer, and only a known name is logged', async () => {
    const [unknown, known] = [await world.nobody().logIn('my-password'), await world.nobody().logIn('alice', 'wrong')];
    assert.deepEqual([unknown.status, unknown.body], [403, known.body]);
    await hasEvent('login.refused', { user: 'alice' });
    assert.doesNotMatch(JSON.stringify(world.events) + world.gateway.program.output(), /my-password/);
  });

  test('a personal token runs a cell, is shown once, follows its owner down, and can be revoked', async () => {
    const bob = await world.user('bob');
    const [token, reading] = [await bob.createToken('VS Code'), await bob.createToken('report', 'viewer')];
    assert.ok(!(await bob.get('login/account')).body.includes(token));
    const script = Object.assign(bob.withToken(token), { headers: { authorization: `Bearer ${token}`, cookie: '' } });
    const { id } = await script.json('POST', 'api/kernels', {});
    assert.equal(
      await runCell(script.socketUrl(`api/kernels/${id}/channels?token=${token}`), 'print(6 * 7)', false, longCellTimeout),
      '42\n',
    );
    assert.equal((await script.post('login/account', { name: 'heir', days: '1' })).status, 403, 'a token creates no token');
    assert.equal((await bob.withToken(reading).send('POST', 'api/kernels', {})).status, 403);
    assert.equal(await bob.withToken(reading).name(), 'bob');
    for (const days of ['0', '366', '1.5', 'x']) assert.equal((await bob.post('login/account', { name: 'bad', days })).status, 400);

    const closed = once((await script.connect(`api/kernels/${id}/channels`)) ?? assert.fail(), 'close');
    await world.api.call(setUserRole, { name: 'BOB', role: 'viewer' });
    await within("the demoted user's WebSocket closes", closed, 5_000);
    assert.equal((await script.send('POST', 'api/kernels', {})).status, 403);
    const asViewer = bob.withToken(await bob.createToken('sneaky', 'editor'));
    await world.api.call(setUserRole, { name: 'bob', role: 'editor' });
    assert.equal((await asViewer.send('DELETE', `api/kernels/${id}`)).status, 403);
    await script.json('DELETE', `api/kernels/${id}`);

    await bob.post('login/account', { revoke: 'VS Code' });
    assert.deepEqual([await script.name(), await bob.withToken(reading).name()], [null, 'bob']);
  });

  test('a logout ends that session, also for a copy of its cookie, and no other', async () => {
    const [carol, other] = [await world.user('carol'), world.nobody()];
    await other.logIn('carol');
    const copy = carol.copy();
    await carol.get('logout', { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'image' });
    assert.equal(await carol.name(), 'carol', 'an image in a notebook logs nobody out');
    await carol.get('logout');
    assert.deepEqual([await carol.name(), await copy.name(), await other.name()], [null, null, 'carol']);
  });

  test('a reset revokes password, sessions and tokens, and gives a new link', async () => {
    const dave = await world.user('dave');
    const script = dave.withToken(await dave.createToken('script'));
    const { invitation } = await world.api.call(resetUser, { name: 'dave' });
    assert.deepEqual([await dave.name(), await script.name(), (await dave.logIn('dave')).status], [null, null, 403]);
    await dave.accept(invitation?.url ?? '', 'another long password');
    assert.equal(await dave.name(), 'dave');
  });

  test('versions, deleted files and layouts belong to their user', async () => {
    const [erin, fred] = [await world.user('erin'), await world.user('fred')];
    await erin.save('shared.txt', 'by erin');
    await fred.save('shared.txt', 'by fred');
    await erin.json('POST', 'api/contents/shared.txt/checkpoints', {});
    await fred.json('DELETE', 'api/contents/shared.txt');
    const { versions } = await erin.json('GET', 'api/regent/versions?path=shared.txt');
    const listed = versions.map(({ kind, author }: Record<string, string>) => `${kind} by ${author}`);
    assert.deepEqual(listed, ['deleted by fred', 'checkpoint by erin', 'save by erin']);

    await erin.json('PUT', 'lab/api/workspaces/default', { data: { mine: 1 }, metadata: { id: 'default' } });
    const layouts = await Promise.all([erin, fred].map(async (each) => (await each.json('GET', 'lab/api/workspaces/default')).data));
    assert.deepEqual(layouts, [{ mine: 1 }, {}]);
  });

  test('a gateway that is cut off is named with exit code 1, and confirms once it is back', async () => {
    const link = await TcpProxy.to(Number(new URL(world.etcd.url).port));
    const far = await world.addGateway({ etcdUrl: `http://127.0.0.1:${link.port}` });
    const gina = (await world.user('gina')).copy(far.port);
    assert.equal(await gina.name(), 'gina', 'a session is valid at every gateway');
    world.kernels = [{ id: 'k', notebook: 'left.ipynb', busy: true }];
    link.hold();
    const { exitCode, stdout, stderr } = await world.regent('users', 'remove', 'gina');
    assert.equal(exitCode, 1);
    assert.match(stderr, new RegExp(`not confirmed.*: [^ ,]+:${far.port}\\n`));
    assert.match(stdout, /left\.ipynb +team-0 +busy/);
    link.release();
    await until('the gateway confirms', async () => (await world.api.call(removeUser, { name: 'gina' })).unconfirmed.length === 0, 60_000);
    assert.equal(await gina.name(), null);

    await far.stop();
    link.close();
    const gateways = [...(await world.accounts.store.snapshot()).gateways.values()];
    const gone = gateways.find(({ name }) => name.endsWith(`:${far.port}`)) ?? assert.fail('a killed gateway stays known');
    assert.equal((await world.regent('users', 'forget-gateway', gone.name)).exitCode, 0);
    assert.deepEqual((await world.api.call(removeUser, { name: 'late' })).unconfirmed, []);
  });

  test('a removal takes effect but exits with 1 if the jobs are unavailable', async () => {
    const hugo = await world.user('hugo');
    world.jobsError = new Error('no share');
    const { exitCode, stderr } = await world.regent('users', 'remove', 'hugo').finally(() => (world.jobsError = null));
    assert.deepEqual([exitCode, await hugo.name()], [1, null]);
    assert.match(stderr, /cannot pause the user's jobs: no share/);
  });

  test('a new gateway clears the record of a dead one on its host, and a stopped one its own', async () => {
    const ports = async () =>
      [...(await world.accounts.store.snapshot()).gateways.values()].map(({ name }) => name.split(':')[1] ?? '').sort();
    const crashed = await world.addGateway();
    await until('it has a record', async () => (await ports()).length === 2);
    await crashed.stop();
    const next = await world.addGateway();
    await until('the record is replaced', async () => String(await ports()) === String([world.gateway.port, next.port].map(String).sort()));
    next.program.child.kill('SIGTERM');
    await next.program.ended;
    assert.deepEqual(await ports(), [String(world.gateway.port)]);
  });

  test('guessing is throttled, and the real user gets in meanwhile', slow, async () => {
    const known = await world.user('hank');
    const statuses: number[] = [];
    let isOver = false;
    const startedMs = performance.now();
    const guessers = Array.from({ length: 8 }, async () => {
      while (!isOver) statuses.push((await world.nobody().logIn('hank', 'a guess')).status);
    });
    try {
      await until('guesses are refused unchecked', () => statuses.includes(429) && statuses.filter((each) => each === 403).length > 3);
      const elsewhere = Object.assign(world.nobody(), { address: '127.0.0.2' });
      assert.deepEqual([(await known.logIn('hank')).status, (await elsewhere.logIn('hank')).status], [303, 303]);
    } finally {
      isOver = true;
      await Promise.all(guessers);
    }
    assert.ok(statuses.filter((each) => each === 403).length <= 3 + (performance.now() - startedMs) / 1_000);
  });

  test('accounts outlive `down`, and a backup restores them under another name', async () => {
    const store = { servers: [world.etcd.url], clusterName: world.key.name, keyFile: world.key.keyFile };
    await importSecrets({ ...store, clusterName: 'copy' }, await exportSecrets(store));
    await deleteContainerState(store.servers, 'copy', store.keyFile, false);
    const copy = await new LoginStore(world.etcd.client, 'copy', loginKeyOf({ ...world.key, name: 'copy' })).snapshot();
    assert.deepEqual(copy.logins, (await world.accounts.store.snapshot()).logins);
    assert.ok((copy.logins?.accounts.length ?? 0) > 0);
    assert.doesNotMatch(JSON.stringify(await world.etcd.client.list('/regent/')), /alice|argon/);
  });

  test("a rotation ends all sessions and tokens, also Regent's own, and keeps the passwords", async () => {
    const ivan = await world.user('ivan');
    const operator = () => ivan.withToken(world.accounts.operatorToken());
    const clients = [ivan.copy(), ivan.withToken(await ivan.createToken('script')), operator()];
    const names = () => Promise.all(clients.map((each) => each.name()));
    assert.deepEqual(await names(), ['ivan', 'ivan', '(operator)']);
    await world.tokens.rotate();
    // The gateway also cuts a request that is in progress.
    await until('all have ended', async () => (await names().catch(() => null))?.every((name) => name === null));
    await ivan.logIn('ivan');
    assert.deepEqual([await ivan.name(), await operator().name()], ['ivan', '(operator)']);
  });

  test('turning logins off replaces the token that the editors knew, and keeps the accounts', async () => {
    const [token, { users }] = [world.tokens.current.jupyterToken, await world.api.call(listUsers, undefined)];
    await world.startDaemon({ logins: undefined });
    assert.notEqual(world.tokens.current.jupyterToken, token);
    await assert.rejects(world.api.call(listUsers, undefined), /logins are off/);
    assert.match((await world.nobody().get('/.regent/ready')).body, /no_accounts/);
    await world.startDaemon();
    assert.deepEqual((await world.api.call(listUsers, undefined)).users, users);
  });
}
