/** Whose account a sign-on opens, and when its access ends. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SsoSettings } from '../../../../src/adapters/oidc-settings.ts';
import { addUser, removeUser, resetUser } from '../../../../src/api/routes/users.ts';
import { recheckFinding } from '../../../../src/domain/notifications/findings.ts';
import type { Client } from '../../../jupyter/features/users/client.ts';
import type { World } from '../../../jupyter/features/users/world.ts';
import { until } from '../../../support/deadline.ts';
import type { Internet } from './internet.ts';
import { roleOf, ScriptedProvider, type Person } from './scripted-provider.ts';

const name = 'ada@example.org';
const person = (claims: object = {}): Person => ({ claims: { email: name, email_verified: true, groups: ['staff'], ...claims } });
const isRefused = (client: Client) => until('the access ends', async () => (await roleOf(client)) === null);

/** Waits until the daemon has completed this many rounds of checks. */
async function rounds(provider: ScriptedProvider, count: number): Promise<void> {
  const last = provider.discoveries + count;
  await until('the daemon has checked again', () => provider.discoveries > last);
}

export function accessTests(world: World, internet: Internet): void {
  const rules = { oidcIssuer: 'https://sso.example.org', oidcEditors: ['group:staff'], oidcViewers: ['group:readers'] };
  const start = (settings: SsoSettings = {}, metadata?: object) =>
    ScriptedProvider.start(world, internet, { ...rules, ...settings }, metadata);

  test('an unverified email takes over no account, and yields to its verified owner', async () => {
    const provider = await start({ oidcAllowUnverified: true });
    const claim = (sub: string, email: string) => provider.signOn(person({ sub, email, email_verified: false }));
    const owners = {
      'local@example.org': await world.user('local@example.org'),
      [name]: await provider.signOn(person()),
      'first@example.org': await claim('first', 'first@example.org'),
    };
    for (const [email, owner] of Object.entries(owners))
      assert.deepEqual([await (await claim('other', email)).name(), await owner.name()], [null, email]);
    await world.event('login.refused', /another account has this name/);
    assert.equal(await (await claim('first', name)).name(), 'first@example.org', 'an edited email keeps its own account');
    await assert.rejects(world.invite('first@example.org'), /without a verified email/);
    const real = await provider.signOn(person({ email: 'first@example.org' }));
    assert.deepEqual([await real.name(), await owners['first@example.org'].name()], ['first@example.org', null]);
  });

  test('a name that is added again stays with its person, until a reset frees it', async () => {
    const provider = await start({ oidcAllowUnverified: true });
    const claim = async (sub: string) => (await provider.signOn(person({ sub, email_verified: false }))).name();
    await claim('ada');
    await world.api.call(removeUser, { name });
    await world.invite(name);
    assert.equal(await claim('other'), null);
    await world.api.call(resetUser, { name });
    assert.equal(await claim('other'), name);
  });

  test('an internal error of the provider ends the access only of a user whom it singles out', async () => {
    const provider = await start({ oidcRecheck: '400ms' });
    const ada = person();
    const session = await provider.signOn(ada);
    ada.reply = () => [500, { error: 'invalid_request' }];
    await rounds(provider, 6);
    assert.equal(await roleOf(session), 'editor');
    await world.event('login.recheck_failed', /ada@example.org/);
    await provider.signOn(person({ email: 'bob@example.org' }));
    await isRefused(session);
  });

  test("Auth0's answer to a wrong client secret suspends nobody, unlike its answer for a blocked user", async () => {
    const provider = await start({ oidcRecheck: '400ms' });
    const [ada, bob] = [person(), person({ email: 'bob@example.org' })];
    const [adas, bobs] = [await provider.signOn(ada), await provider.signOn(bob)];
    const denied = [401, { error: 'access_denied', error_description: 'Unauthorized' }] as const;
    provider.clientError = denied;
    await rounds(provider, 6);
    assert.deepEqual([await roleOf(adas), await roleOf(bobs)], ['editor', 'editor']);
    assert.match(recheckFinding(world.statusFields()).problem?.detail ?? '', /oidc-secret-file.*access_denied/);
    await world.event('login.recheck_failed', /access_denied/);
    ada.reply = bob.reply = () => denied;
    provider.clientError = undefined;
    await until('the secret is no longer blamed', () => world.statusFields().recheckError?.startsWith(name) === true);
    // The provider confirms another user, so this answer concerns only Ada.
    bob.reply = undefined;
    await isRefused(adas);
    await until('the checks have recovered', () => recheckFinding(world.statusFields()).recovery !== undefined);
    bob.reply = () => [403, { error: 'invalid_grant', error_description: 'user is blocked' }];
    await isRefused(bobs);
  });

  test('status 401 ends the access of a sole user, unless the provider also rejects the client', async () => {
    const provider = await start({ oidcRecheck: '400ms' });
    const ada = person();
    const session = await provider.signOn(ada);
    const denied = [401, { error: 'unauthorized', error_description: 'no entry' }] as const;
    provider.clientError = denied;
    await rounds(provider, 6);
    assert.equal(await roleOf(session), 'editor');
    ada.reply = () => denied;
    provider.clientError = undefined;
    await isRefused(session);
  });

  test('sessions and tokens end if the email changes to one that no rule admits', async () => {
    const provider = await start({ oidcEditors: ['@example.org'] });
    const session = await provider.signOn(person({ sub: 'ada' }));
    const script = session.withToken(await session.createToken('script'));
    assert.equal(await roleOf(script), 'editor');
    const refused = await provider.signOn(person({ sub: 'ada', email: 'ada@alumni.example.net' }));
    assert.deepEqual([await roleOf(refused), await roleOf(session), await roleOf(script)], [null, null, null]);
    const returned = await provider.signOn(person({ sub: 'ada' }));
    assert.deepEqual([await roleOf(returned), await roleOf(session), await roleOf(script)], ['editor', null, null]);
  });

  test('the jobs learn of a demotion at a sign-on and at a recheck', async () => {
    const provider = await start({ oidcRecheck: '400ms' });
    const [ada, bea] = [person({ sub: 'ada' }), person({ sub: 'bea', email: 'bea@example.org' })];
    for (const each of [ada, bea]) await provider.signOn(each);
    assert.deepEqual(await world.accounts.demotedUsers(), []);
    await provider.signOn(Object.assign(ada, person({ sub: 'ada', groups: ['readers'] })));
    await until('the jobs are refreshed', () => world.demotedAtRefresh?.join() === name);
    bea.claims['groups'] = [];
    await until('they are refreshed again', () => world.demotedAtRefresh?.join() === `${name},bea@example.org`);
  });

  test('a member of a group must sign on again if a refresh gives no ID token', async () => {
    const ada = person();
    const session = await (await start({ oidcRecheck: '400ms' })).signOn(ada);
    assert.equal(await roleOf(session), 'editor');
    ada.reply = () => [200, { token_type: 'Bearer', access_token: 'opaque' }];
    await isRefused(session);
  });

  test('a removed user who is added again is still subject to the rules', async () => {
    const provider = await start();
    await provider.signOn(person());
    await world.api.call(removeUser, { name });
    const { stdout } = await world.regent('users', 'add', name, '--role', 'viewer');
    assert.match(stdout, /rules of single sign-on still apply.*\/login\n$/s);
    const ada = await provider.signOn(person());
    assert.equal(await roleOf(ada), 'viewer');
    await provider.signOn(person({ groups: [] }));
    assert.equal(await roleOf(ada), null);
  });

  test('a password for a user of the provider works while the rules admit them, or with --local', async () => {
    const provider = await start();
    await provider.signOn(person());
    const ada = await world.user(name);
    assert.equal(await roleOf(ada), 'editor');
    await provider.signOn(person({ groups: [] }));
    assert.equal(await roleOf(ada), null);
    assert.match((await ada.logIn(name)).body, /access has ended/);
    await world.api.call(addUser, { name, role: 'viewer', isLocal: true });
    await ada.logIn(name);
    assert.equal(await roleOf(ada), 'viewer');
  });

  test('without any setting, a disabled user loses access at the next check', async () => {
    const provider = await start();
    const ada = person();
    const session = await provider.signOn(ada);
    const script = session.withToken(await session.createToken('script'));
    ada.reply = () => [400, { error: 'invalid_grant', error_description: 'User disabled' }];
    // A daemon checks when it starts.
    await world.startDaemon(provider.settings);
    await isRefused(script);
    assert.equal(await roleOf(session), null);
  });

  test('if the provider refuses offline access, a user still signs on, but only until the limit', async () => {
    const provider = await start();
    const bob = person({ email: 'bob@example.org' });
    bob.reply = () => ((bob.reply = undefined), [400, { error: 'not_allowed' }]);
    const sessions = [await provider.signOn(bob)];
    provider.refusedScope = 'offline_access';
    sessions.push(await provider.signOn(person()));
    assert.deepEqual(await Promise.all(sessions.map(roleOf)), ['editor', 'editor']);
    provider.refusedScope = 'email';
    assert.equal(await roleOf(await provider.signOn(person())), null);
    await world.event('login.refused', /invalid_scope/);
    await world.startDaemon({ ...provider.settings, oidcRecheck: '400ms' });
    for (const session of sessions) await isRefused(session);
  });

  test('a disabled user loses access, and no outage ends any', async () => {
    const provider = await start({ oidcRecheck: '400ms' });
    const ada = person();
    const session = await provider.signOn(ada);
    const script = session.withToken(await session.createToken('script'));
    const colleague = await provider.signOn(person({ email: 'bob@example.org' }));
    for (const [status, error] of [
      [503, 'temporarily_unavailable'],
      [429, 'slow_down'],
      [401, 'invalid_client'],
    ] as const) {
      ada.reply = () => [status, { error }];
      await rounds(provider, 1);
    }
    ada.reply = undefined;
    provider.metadata = { jwks_uri: `${rules.oidcIssuer}/missing` };
    await rounds(provider, 2);
    provider.metadata = {};
    provider.isDown = true;
    await rounds(provider, 6);
    provider.isDown = false;
    await world.event('login.recheck_failed', /keep their access/);
    assert.deepEqual([await roleOf(session), await roleOf(script)], ['editor', 'editor']);

    ada.claims['groups'] = ['readers'];
    await until('the role follows the group', async () => (await roleOf(script)) === 'viewer');
    ada.reply = () => [400, { error: 'invalid_grant', error_description: 'User disabled' }];
    await rounds(provider, 1);
    await isRefused(script);
    assert.deepEqual([await roleOf(session), await roleOf(colleague)], [null, 'editor']);
    await world.event('user.changed', /suspended.*User disabled/);
    await provider.signOn(person());
    assert.deepEqual([await roleOf(session), await roleOf(script)], [null, 'editor'], 'a new login resumes the tokens');
  });

  test('without a refresh token, a user must sign on again, but not during an outage', async () => {
    const provider = await start({}, { scopes_supported: ['openid', 'email'] });
    const ada = await provider.signOn(person());
    provider.isDown = true;
    await world.startDaemon({ ...provider.settings, oidcRecheck: '400ms' });
    await rounds(provider, 6);
    assert.equal(await roleOf(ada), 'editor');
    provider.isDown = false;
    await isRefused(ada);
  });

  test("a sign-on ends the browser's previous session", async () => {
    const provider = await start();
    const ada = await provider.signOn(person());
    const copy = ada.copy();
    await provider.signOn(person(), ada);
    assert.deepEqual([await ada.name(), await copy.name()], [name, null]);
  });
}
