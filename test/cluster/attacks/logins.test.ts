/** Attacks on logins, against real gateways and the node image's Jupyter. Each has a control, in which the same steps succeed. */
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import { addUser, listUsers, removeUser } from '../../../src/api/routes/users.ts';
import { identityHeader } from '../../../src/gateway/headers.ts';
import { runCell } from '../../../src/operations/verify/jupyter-probe.ts';
import { token as jupyterToken } from '../../jupyter/features/kernels/fleet.ts';
import { isInNamespace, rerunInNamespace } from '../../contract/namespace.ts';
import { noNode } from '../../contract/ports/real-node.ts';
import { Client, password, pathOf } from '../../jupyter/features/users/client.ts';
import { startMockProvider, type MockProvider } from '../../jupyter/features/users/providers.ts';
import { World } from '../../jupyter/features/users/world.ts';
import { longCellTimeout, until, within } from '../../support/deadline.ts';
import { ci } from '../../support/tags.ts';
import { installFixture } from '../../fixtures/install.ts';

/** A dashboard that answers with the request that it got. */
const echoServer = `import http.server, threading
class Echo(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200); self.end_headers(); self.wfile.write(f"{self.path}\\n{self.headers}".encode())
    def log_message(self, *_): pass
threading.Thread(target=http.server.HTTPServer(("127.0.0.1", 8000), Echo).serve_forever, daemon=True).start()`;

function cases(): void {
  const world = new World();
  const rules = { oidcEditors: ['Boss@example.org', 'group:Data%20Science'], oidcViewers: ['@EXAMPLE.org'] };
  let provider: MockProvider;
  before(async () => {
    await world.start();
    provider = await startMockProvider();
    await world.useSso(provider.issuer, rules);
  });
  after(async () => {
    provider?.close();
    await world.close();
  });

  /** Asks Jupyter without a gateway, as only a container can. */
  const direct = (headers: Record<string, string>): Promise<Response> => fetch(`http://${world.fleet.host}/api/me`, { headers });
  const signedOn = async (email: string, claims?: object): Promise<string | null> => (await world.signOn(provider, email, claims)).name();
  function forge(claim: string): Record<string, string> {
    const key = world.shell('cat /etc/regent/identity-key');
    return { [identityHeader]: `${claim} ${createHmac('sha256', key).update(claim).digest('hex')}` };
  }

  test('a removed editor gets in with nothing that they could have copied', async () => {
    const mallory = await world.user('mallory');
    const second = await world.addGateway();
    const personal = await mallory.createToken('kept');
    const { id } = await mallory.json('POST', 'api/kernels', {});
    const channels = `api/kernels/${id}/channels`;
    const steal = "import json; print(json.load(open('/etc/regent/jupyter_server_config.json'))['IdentityProvider']['token'], end='')";
    const stolen = await runCell(mallory.socketUrl(`${channels}?token=${personal}`), steal, false, longCellTimeout);
    const host = { host: `127.0.0.1:${world.gateway.port}` };
    const issued = world.shell(`curl -si -H "Host: ${host.host}" "http://${world.fleet.host}/api/me?token=${stolen}"`);
    const cookie = /^set-cookie: (username[^;]+)/im.exec(issued)?.[1] ?? assert.fail(issued);
    // The controls: all of it is valid where Jupyter is reached directly, or before the removal.
    assert.match(
      world.shell(`curl -si -H "Host: ${host.host}" -H "Cookie: ${cookie.replaceAll('"', '\\"')}" ${world.fleet.host}/api/me`),
      / 200 /,
    );
    for (const headers of [{ authorization: `token ${stolen}` }, forge('mallory editor token')])
      assert.equal((await direct(headers)).status, 200);
    const own = [world.gateway, second].flatMap(({ port }) => [mallory.copy(port), mallory.copy(port).withToken(personal)]);
    const sockets = await Promise.all(own.map(async (client) => (await client.connect(channels)) ?? assert.fail('refused too early')));
    const closed = Promise.all(sockets.map((socket) => once(socket, 'close')));

    assert.deepEqual((await world.api.call(removeUser, { name: 'MALLORY' })).unconfirmed, []);
    for (const client of own) assert.deepEqual([await client.name(), await client.connect(channels)], [null, null]);
    await within('the WebSockets close', closed, 5_000);
    assert.equal((await mallory.logIn('mallory')).status, 403);
    const forgetful = await world.addGateway({ hasLogins: false });
    const viewer = await world.user('accomplice', 'viewer');
    for (const client of [world.nobody(), world.nobody(forgetful), viewer])
      for (const headers of [{ authorization: `token ${stolen}` }, { cookie }, forge('mallory editor token'), {}]) {
        const sent = { ...host, connection: 'x-forwarded-for', ...headers };
        assert.equal((await client.send('POST', `api/kernels?token=${stolen}`, {}, sent)).status, 403, JSON.stringify(headers));
      }
    assert.equal((await world.nobody(forgetful).post('login', { password: stolen })).status, 403, "Jupyter's own login form");
    await world.user('mallory', 'viewer');
    for (const client of own) assert.equal(await client.name(), null, 'a new account of the same name revives nothing');
    for (const { program } of [second, forgetful]) program.child.kill('SIGTERM');
    await second.program.ended;
  });

  test('a forged identity header counts for nothing, even from a trusted proxy', async () => {
    const behindProxy = await world.addGateway({ args: ['--trusted-proxy', '127.0.0.1'] });
    const viewer = await world.user('forger', 'viewer');
    const headers = forge('boss editor token');
    assert.match(await (await direct(headers)).text(), /"username": "boss"/, 'the control');
    assert.equal(
      (await direct({ [identityHeader]: `boss editor token ${'0'.repeat(64)}`, authorization: `token ${jupyterToken}` })).status,
      403,
    );
    for (const { port } of [world.gateway, behindProxy]) {
      assert.equal(await Object.assign(new Client(port), { headers }).name(), null);
      assert.equal(await Object.assign(viewer.copy(port), { headers }).name(), 'forger');
    }
    behindProxy.program.child.kill('SIGTERM');
    await behindProxy.program.ended;
  });

  test("an editor's dashboard sees no credential of its visitors, and installs no service worker", async () => {
    const [owner, visitor] = [await world.user('owner'), await world.user('visitor')];
    const [{ id }, token] = [await owner.json('POST', 'api/kernels', {}), await visitor.createToken('script')];
    await runCell(owner.socketUrl(`api/kernels/${id}/channels?token=${token}`), echoServer, false, longCellTimeout);
    visitor.cookies.set('own', 'cookie');
    const headers = { authorization: `token ${token}`, referer: `${world.url}lab?token=${token}` };
    const { body } = await visitor.get(`proxy/8000/page?token=${token}&a=1`, headers);
    assert.match(body, /^\/page\?a=1\n.*own=cookie/s, 'the control');
    assert.doesNotMatch(body, /regent_|regent-login|regent-identity/i);
    assert.match((await visitor.get('proxy/8000/?token=own', { authorization: 'Bearer own' })).body, /token=own.*Bearer own/s);
    assert.equal((await visitor.get('proxy/8000/worker.js', { 'service-worker': 'script' })).status, 403);
  });

  test('an invitation works once, also if it is sent twice at the same moment', async () => {
    const link = await world.invite('invited');
    const answers = await Promise.all(['first long password', 'second long password'].map((each) => world.nobody().accept(link, each)));
    assert.deepEqual(
      answers.map(({ status }) => status).toSorted((a, b) => a - b),
      [303, 403],
    );
    const late = world.nobody();
    assert.deepEqual([(await late.get(pathOf(link))).status, (await late.accept(link)).status, await late.name()], [403, 403, null]);
  });

  test('a code works once, and only in the browser that asked for it', async () => {
    provider.claims = { sub: 'replay', email: 'replay@example.org', email_verified: true };
    const [user, thief] = [world.nobody(), world.nobody()];
    const callback = await world.authorize(user);
    const copy = user.copy();
    assert.equal((await thief.get(callback)).status, 403);
    await user.get(callback);
    assert.equal(await user.name(), 'replay@example.org', 'the control');
    assert.equal((await copy.get(callback)).status, 403);
    const stolenCode = /code=[^&]+/.exec(await world.authorize(world.nobody()))?.[0] ?? '';
    assert.equal((await thief.get((await world.authorize(thief)).replace(/code=[^&]+/, stolenCode))).status, 403);
    assert.deepEqual([await copy.name(), await thief.name()], [null, null]);
  });

  test('single sign-on admits only verified emails that the allow-list has, in any case', async () => {
    assert.equal(await signedOn('BOSS@Example.ORG'), 'boss@example.org', 'the control');
    for (const mark of [false, 'false', undefined, 1])
      assert.equal(await signedOn('boss@example.org', { email_verified: mark, groups: ['Data Science'] }), null, String(mark));
    const lookalikes = [
      'a@evil-example.org',
      'a@sub.example.org',
      'a@example.org.evil.com',
      'a@example.org@evil.com',
      'boss',
      '\u212Aim@example.org',
    ];
    for (const email of lookalikes) assert.equal(await signedOn(email), null, email);
    await signedOn('reader@example.org');
    const member = await world.signOn(provider, 'guest@elsewhere.org', { groups: ['Data Science'] });
    const roles = Object.fromEntries((await world.api.call(listUsers, undefined)).users.map(({ name, role }) => [name, role]));
    assert.partialDeepStrictEqual(roles, { 'boss@example.org': 'editor', 'reader@example.org': 'viewer', 'guest@elsewhere.org': 'editor' });
    assert.equal(await signedOn('guest@elsewhere.org', { groups: [] }), null);
    assert.equal(await member.name(), null, 'leaving the group ends the earlier session');
  });

  test('an ID token with a wrong issuer, audience, nonce, expiry or signature is refused', async () => {
    for (const claims of [{ iss: 'http://localhost:1' }, { aud: 'another-client' }, { nonce: 'another' }, { exp: 1 }])
      assert.equal(await signedOn('boss@example.org', claims), null, JSON.stringify(claims));
    provider.tamper = (body) => (body.id_token = body.id_token.replace(/\.[^.]{8}([^.]+)$/, '.AAAAAAAA$1'));
    assert.equal(await signedOn('boss@example.org').finally(() => (provider.tamper = () => {})), null);
    assert.equal(await signedOn('boss@example.org'), 'boss@example.org', 'the control');
  });

  test('the allow-list does not bring a removed user back, not even under a new email', async () => {
    const leaver = await world.signOn(provider, 'leaver@example.org');
    assert.equal(await leaver.name(), 'leaver@example.org', 'the control');
    for (const name of ['Leaver@example.org', 'never-seen@example.org']) await world.api.call(removeUser, { name });
    const attempts = [await leaver.name(), await signedOn('LEAVER@example.org'), await signedOn('never-seen@example.org')];
    assert.deepEqual([...attempts, await signedOn('renamed@example.org', { sub: 'leaver@example.org' })], [null, null, null, null]);
  });

  test('another site can neither log a browser in nor use its forms', async () => {
    const attacker = await world.user('attacker');
    const link = await world.invite('planted');
    for (const headers of [
      { origin: 'http://evil.example' },
      { origin: 'null' },
      { origin: 'http://127.0.0.1:1', 'sec-fetch-site': 'same-site', 'sec-fetch-mode': 'navigate' },
      { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate' },
      { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'empty' },
    ]) {
      const victim = world.nobody();
      await victim.logIn('attacker', password, headers);
      await victim.post(pathOf(link), { password }, headers);
      assert.equal(await victim.name(), null, JSON.stringify(headers));
      assert.equal((await attacker.post('login/account', { name: 'planted', days: '1' }, headers)).status, 403);
    }
    const victim = world.nobody();
    await victim.get(`lab?token=${await attacker.createToken('bait')}`, { accept: 'text/html' });
    await world.authorize(victim);
    await victim.get(await world.authorize(attacker));
    assert.equal(await victim.name(), null, "neither the attacker's token nor the attacker's callback gives a session");
    await victim.logIn('attacker', password, { origin: new URL(world.url).origin });
    assert.equal(await victim.name(), 'attacker', 'the control');
  });

  test('a login leads only to this server', async () => {
    const user = await world.user('traveller');
    const after = async (next: string) =>
      (await user.post(`login?next=${encodeURIComponent(next)}`, { name: 'traveller', password })).headers.location;
    assert.equal(await after('/lab/tree/a b.ipynb?x=1'), '/lab/tree/a%20b.ipynb?x=1', 'the control');
    const hostile = [
      'https://evil.example',
      '//evil.example',
      '/\\evil.example',
      '/\t/evil.example',
      '/.//evil.example',
      'javascript:alert(1)',
    ];
    for (const next of hostile) assert.equal(await after(next), '/', next);
    provider.claims = { sub: 'boss@example.org', email: 'boss@example.org', email_verified: true };
    assert.match((await user.get(await world.authorize(user, '?next=//evil.example'))).body, /content="0;url=\/"/);
  });

  test('a name with HTML or a newline becomes no account, header, page or log line', async () => {
    const user = await world.user("o'brien");
    assert.match((await user.get('login/account')).body, /o&#39;brien/, 'the control');
    for (const name of ['<img src=x>', 'a\nX-Injected: 1', 'a\n', 'a editor token', '../up', '']) {
      await assert.rejects(world.api.call(addUser, { name, role: 'viewer' }), { code: 'REGENT_USAGE' });
      assert.equal(await signedOn(`${name}@example.org`), null);
      if (!name.includes('editor') && name !== 'a\n') assert.equal((await user.post('login/account', { name, days: '1' })).status, 400);
    }
    const pages = [
      await world.nobody().logIn('"><img src=x>\nX-Injected'),
      await user.get(`login?next=${encodeURIComponent('/"><img src=x>')}`),
    ];
    assert.doesNotMatch(pages.map(({ body }) => body).join() + world.gateway.program.output(), /<img|X-Injected/);
  });

  test('while the provider is down, sessions go on and passwords work; without a rule, nobody signs on', async () => {
    const boss = await world.signOn(provider, 'boss@example.org');
    provider.isDown = true;
    await until('the outage shows', async () => (await world.nobody().get('login/sso')).status === 502, 20_000, 250);
    assert.deepEqual([await boss.name(), await (await world.user('rescuer')).name()], ['boss@example.org', 'rescuer']);
    provider.isDown = false;
    await world.useSso(provider.issuer, {});
    assert.deepEqual([await boss.name(), await signedOn('boss@example.org')], [null, null]);
  });
}

if (isInNamespace) describe('attacks on logins', ci, cases);
else
  test('attacks on logins', { skip: noNode, ...ci }, (t) => {
    // The namespace has no network.
    installFixture('oidc');
    return rerunInNamespace(t, import.meta.filename);
  });
