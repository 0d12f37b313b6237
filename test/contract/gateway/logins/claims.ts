/** The manual's recipes, with the claims that each provider documents. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SsoSettings } from '../../../../src/adapters/oidc-settings.ts';
import { checkSso } from '../../../../src/host/checks/sso.ts';
import type { World } from '../../../jupyter/features/users/world.ts';
import { recipe, type Internet } from './internet.ts';
import { roleOf, ScriptedProvider } from './scripted-provider.ts';

/** A pattern stands for a refusal, and matches what the operator sees. */
type Row = readonly [expected: 'editor' | 'viewer' | RegExp, idToken: Record<string, unknown>, userinfo?: object];

const verified = { email: 'bob@example.org', email_verified: true };
const guest = { email: 'guest@example.net', email_verified: true };
const entra = { tid: '11111111-2222-3333-4444-555555555555', preferred_username: 'bob@example.org', ver: '2.0' };
const generic = { oidcIssuer: 'https://sso.example.org/', oidcEditors: ['group:staff'], oidcViewers: ['@example.org'] };

const table: Readonly<Record<string, readonly [settings: () => SsoSettings, ...rows: readonly Row[]]>> = {
  Google: [
    () => recipe('Google'),
    ['viewer', { ...verified, hd: 'example.org' }],
    [/needs that domain in the claim hd; claims: .*"email_verified":true/, verified],
    [/"hd":"example.net"/, { ...verified, hd: 'example.net' }],
    [/no rule for guest@example.net/, { ...guest, hd: 'example.org' }],
    ['editor', { ...verified, email: 'ada@example.org' }],
  ],
  'Entra ID': [
    () => recipe('Entra ID'),
    ['editor', { ...entra, email: 'bob@example.org', roles: ['Editor'] }],
    ['viewer', { ...entra, roles: ['Viewer'] }],
    [/no rule for a group.*"roles":null/, entra],
    [/"iss"/, { ...entra, roles: ['Editor'], tid: 'other', iss: 'https://login.microsoftonline.com/other/v2.0' }],
  ],
  'Entra ID with a domain rule': [
    () => ({ ...generic, oidcIssuer: `https://login.microsoftonline.com/${entra.tid}/v2.0` }),
    ['viewer', { ...entra, email: 'bob@example.org', xms_edov: true }],
    [/"xms_edov":false/, { ...entra, email: 'bob@example.org', xms_edov: false }],
    [/oidc-allow-unverified is off.*staff/, { ...entra, email: 'bob@example.org', groups: ['staff'] }],
    [/there are too many/, { ...entra, email: guest.email, xms_edov: true, _claim_names: { groups: 'src1' } }],
  ],
  Authentik: [
    () => ({ ...recipe('Authentik'), oidcViewers: ['@example.org', 'bob@example.org'] }),
    ['editor', { ...verified, email_verified: false, groups: ['Data Science'] }],
    ['editor', { sub: 'no-mail', email: '', email_verified: false, preferred_username: 'carol', groups: ['Data Science'] }],
    [/email is not verified.*"groups":\[\]/, { ...verified, email_verified: false, groups: [] }],
    ['viewer', { ...verified, groups: [] }],
  ],
  Keycloak: [
    () => recipe('Keycloak'),
    ['editor', { ...verified, groups: ['/Data Science'] }],
    ['editor', { ...verified, groups: ['Data Science'] }],
    ['viewer', { ...verified, groups: ['/Guests/Data Science', '/Data Science/Alumni'] }],
    [/no rule for guest@example.net, @example.net or a group.*\["\/Sales"\]/, { ...guest, groups: ['/Sales'] }],
  ],
  "Keycloak's roles": [
    () => ({ ...generic, oidcGroupsClaim: 'realm_access.roles' }),
    ['editor', { ...guest, realm_access: { roles: ['staff'] } }],
    [/other claims: .*groups/, { ...guest, realm_access: null, groups: ['staff'] }, {}],
  ],
  GitLab: [
    () => recipe('GitLab'),
    ['editor', { ...guest, groups_direct: ['example/data'] }, { groups: ['example/data'] }],
    ['viewer', guest, { groups: ['example/reports'] }],
    [/other\/example\/data/, guest, { groups: ['other/example/data'] }],
    [/userinfo: .*status 500/, guest],
  ],
  Auth0: [
    () => ({ ...generic, oidcGroupsClaim: 'https://example.org/groups' }),
    ['editor', { ...verified, 'https://example.org/groups': ['staff'] }],
    ['viewer', { ...verified, groups: ['staff'] }, {}],
  ],
  Cognito: [
    () => ({ ...generic, oidcGroupsClaim: 'cognito:groups' }),
    ['editor', { ...verified, email_verified: 'true', 'cognito:groups': ['staff'] }],
    [/"email_verified":"false"/, { ...verified, email_verified: 'false', 'cognito:groups': ['staff'] }],
  ],
  'a provider whose userinfo fails': [
    () => ({ ...generic, oidcEditors: ['group:staff', guest.email] }),
    ['editor', guest],
    [/userinfo/, verified],
  ],
};

export function claimTests(world: World, internet: Internet): void {
  const start = (settings: SsoSettings, metadata?: object) => ScriptedProvider.start(world, internet, settings, metadata);
  const doctor = async ({ settings }: ScriptedProvider): Promise<string> => JSON.stringify(await checkSso(settings, world.url));

  for (const [name, [settings, ...rows]] of Object.entries(table))
    test(`with ${name}, each user gets the right role, and the log explains each refusal`, async () => {
      const provider = await start(settings());
      for (const [expected, claims, userinfo] of rows) {
        const role = await roleOf(await provider.signOn({ claims: { sub: 'person', ...claims }, userinfo }));
        assert.equal(role, typeof expected === 'string' ? expected : null, JSON.stringify(claims));
        if (typeof expected !== 'string') await world.event('login.refused', expected);
      }
    });

  test('the request has the scopes and parameters that the provider needs', async () => {
    for (const [settings, expected] of [
      [generic, ['openid email profile offline_access', 'consent', null]],
      [{ ...generic, oidcScopes: ['teams', 'openid'] }, ['openid email teams offline_access', 'consent', null]],
      [recipe('Entra ID'), ['openid email profile offline_access', null, null]],
      [recipe('Google'), ['openid email', 'consent', 'offline']],
    ] as const) {
      const provider = await start(settings, expected[2] === null ? {} : { scopes_supported: ['openid', 'email', 'profile'] });
      await provider.signOn({ claims: { ...verified, groups: [], hd: 'example.org' } });
      assert.deepEqual(
        ['scope', 'prompt', 'access_type'].map((name) => provider.asked.get(name)),
        expected,
      );
    }
  });

  test('a multi-tenant issuer admits nobody, under any name', async () => {
    for (const tenant of ['common', 'Organizations', 'consumers', 'alias']) {
      const oidcIssuer = `https://login.microsoftonline.com/${tenant}/v2.0`;
      const provider = await start({ ...generic, oidcIssuer }, { issuer: 'https://login.microsoftonline.com/{tenantid}/v2.0' });
      assert.equal((await world.nobody().get('login/sso')).status, 502);
      assert.match(await doctor(provider), /"error".*your own tenant/);
    }
  });

  test('doctor accepts each recipe, and reports the defaults with which nobody gets in', async () => {
    for (const name of ['Google', 'Entra ID', 'Keycloak', 'GitLab', 'Authentik'])
      assert.match(await doctor(await start(recipe(name))), /"ok"/);
    for (const name of ['Entra ID', 'Authentik'])
      assert.match(await doctor(await start({ ...recipe(name), oidcAllowUnverified: undefined })), /"warning".*oidc-allow-unverified/);
    assert.match(await doctor(await start(generic, { id_token_signing_alg_values_supported: ['HS256'] })), /"error".*signing key/);
  });

  test('a missing or refusing proxy is named without its password, and an internal provider works despite it', async () => {
    for (const direct of [{ egressProxy: undefined }, { egressNoProxy: ['*.example.org'] }])
      assert.match(await doctor(await start({ ...generic, ...direct })), /cannot reach the provider directly.*egress-proxy/);
    const egressProxy = internet.proxyUrl.replace('p%40ss', 'mistyped');
    const finding = await doctor(await start({ ...generic, egressProxy }));
    assert.match(finding, /through egress-proxy.*407/);
    assert.doesNotMatch(finding, /mistyped|oidc-issuer/);
    const internal = await start({ ...generic, egressProxy, oidcIssuer: `https://127.0.0.1:${internet.port}` });
    assert.equal(await roleOf(await internal.signOn({ claims: { ...verified, groups: [] } })), 'viewer');
  });

  test("the log has the provider's error, but no token", async () => {
    const provider = await start(generic);
    await provider.signOn({
      claims: verified,
      reply: (code) => [400, { error: 'invalid_grant', error_description: `${code}\nhas expired` }],
    });
    await world.event('login.refused', /invalid_grant: \[redacted\] has expired/);
    const client = world.nobody();
    const state = new URL((await client.get('login/sso')).headers.location ?? '').searchParams.get('state');
    await client.get(`login/callback?state=${state}&error=access_denied&error_description=Not+assigned`);
    await world.event('login.refused', /access_denied: Not assigned/);
    await provider.signOn({ claims: { ...guest, upstream_token: 'hidden-value' }, userinfo: {} });
    await world.event('login.refused', /upstream_token/);
    const log = JSON.stringify(world.events) + world.gateway.program.output();
    assert.deepEqual(
      [...provider.issued, 'eyJ', 'hidden-value'].filter((secret) => log.includes(secret)),
      [],
    );
  });
}
