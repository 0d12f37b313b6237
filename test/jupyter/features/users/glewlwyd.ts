/** Debian's Glewlwyd as a second provider. Its packages are unpacked into the cache, because installing them would start a service. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { cacheDirectory } from '../../../../src/host/image/image.ts';
import { command } from '../../../../src/util/process.ts';
import { until } from '../../../support/deadline.ts';
import { start } from '../../../contract/servers.ts';
import { freePort } from '../../../support/free-ports.ts';
import { clientId, clientSecret, type Provider } from './providers.ts';

const root = join(cacheDirectory(), 'fixtures/glewlwyd');

const unpack = `rm -rf "$1.part"; mkdir -p "$1.part"; cd "$1.part"
apt-get download glewlwyd $(apt-get install --simulate --no-install-recommends glewlwyd dbconfig-no-thanks | awk '/^Inst lib/ { print $2 }')
for package in *.deb; do dpkg --extract "$package" .; done
mv "$1.part" "$1"`;

/** Needs Debian's archive, unless the cache has the packages. */
export async function installGlewlwyd(): Promise<void> {
  if (!existsSync(root)) await command('sh', ['-ec', unpack, 'unpack', root], { timeoutMs: 600_000 });
}

function configuration(port: number, folder: string): string {
  const modules = { user_module: 'user', client_module: 'client', user_auth_scheme_module: 'scheme', plugin_module: 'plugin' };
  return `port=${port} bind_address="127.0.0.1" external_url="http://localhost:${port}" login_url="login.html" api_prefix="api"
log_mode="console" log_level="WARNING" cookie_secure=0 session_key="SESSION" admin_scope="g_admin" profile_scope="g_profile"
hash_algorithm="SHA512" static_files_path="${folder}/" static_files_mime_types=({ extension=".html" mime_type="text/html" })
${Object.entries(modules)
  .map(([key, name]) => `${key}_path="${root}/usr/lib/glewlwyd/${name}"`)
  .join('\n')}
database={ type="sqlite3" path="${folder}/db" }`;
}

function pluginParameters(issuer: string): object {
  const { privateKey: key, publicKey: cert } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  });
  const verified = { type: 'boolean', 'boolean-value-true': 'yes', 'boolean-value-false': 'no' };
  return {
    iss: issuer,
    'jwt-type': 'rsa',
    'jwt-key-size': '256',
    key,
    cert,
    'jwks-show': true,
    'access-token-duration': 3600,
    'refresh-token-duration': 3600,
    'code-duration': 600,
    'auth-type-code-enabled': true,
    'pkce-allowed': true,
    'pkce-required': true,
    'allowed-scope': ['openid', 'email'],
    'subject-type': 'public',
    'email-claim': 'mandatory',
    claims: [
      { name: 'email_verified', 'user-property': 'verified', mandatory: true, ...verified },
      { name: 'groups', 'user-property': 'groups', mandatory: true },
    ],
  };
}

export async function startGlewlwyd(redirectUrls: readonly string[]): Promise<Provider> {
  await installGlewlwyd();
  const [folder, port] = [mkdtempSync(join(tmpdir(), 'regent-glewlwyd-')), await freePort()];
  const [api, issuer] = [`http://localhost:${port}/api`, `http://localhost:${port}/api/oidc`];
  const database = new DatabaseSync(join(folder, 'db'));
  database.exec(`PRAGMA synchronous=OFF; ${readFileSync(join(root, 'usr/share/dbconfig-common/data/glewlwyd/install/sqlite3'), 'utf8')}`);
  const property = (multiple: boolean): string => JSON.stringify({ multiple, read: true, write: true });
  database.exec(`UPDATE g_user_module_instance SET gumi_parameters =
    json_set(gumi_parameters, '$.data-format.verified', json('${property(false)}'), '$.data-format.groups', json('${property(true)}'))`);
  database.close();
  writeFileSync(join(folder, 'conf'), configuration(port, folder));
  // Glewlwyd's own login page needs further packages. `signIn` makes the same calls as that page.
  writeFileSync(join(folder, 'login.html'), '<!doctype html><title>Glewlwyd</title>');
  const env = { LD_LIBRARY_PATH: join(root, 'usr/lib/x86_64-linux-gnu') };
  const program = start(join(root, 'usr/bin/glewlwyd'), [`--config-file=${folder}/conf`], { env });

  const send = (path: string, body: object, cookie = ''): Promise<Response> =>
    fetch(`${api}/${path}/`, { method: 'POST', headers: { 'content-type': 'application/json', cookie }, body: JSON.stringify(body) });
  const logIn = (): Promise<Response | null> => send('auth', { username: 'admin', password: 'password' }).catch(() => null);
  const session = await until('Glewlwyd answers', logIn, 60_000, 100).catch(() => assert.fail(program.output()));
  const create = async (path: string, body: object): Promise<void> => {
    const response = await send(path, body, session.headers.getSetCookie()[0]?.split(';')[0]);
    assert.ok(response.ok, `${path}: ${await response.text()} ${program.output()}`);
  };
  await create('mod/plugin', { module: 'oidc', name: 'oidc', display_name: 'OIDC', enabled: true, parameters: pluginParameters(issuer) });
  await create('scope', { name: 'email', display_name: 'Email', description: 'Email', password_required: true, scheme: {} });
  const client = { client_id: clientId, password: clientSecret, confidential: true, enabled: true, scope: [], redirect_uri: redirectUrls };
  await create('client', { ...client, authorization_type: ['code'], token_endpoint_auth_method: ['client_secret_basic'] });

  return {
    issuer,
    async signIn(page, email) {
      const user = { username: email.replace(/@.*/, ''), password: 'a password' };
      await create('user', { ...user, email, verified: 'yes', groups: ['staff'], scope: ['openid', 'email', 'g_profile'], enabled: true });
      await page.waitForURL(/login\.html/);
      await page.evaluate(`(async () => {
        const send = (method, path, body) => fetch(path, { method, headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });
        await send('POST', '/api/auth/', ${JSON.stringify(user)});
        await send('PUT', '/api/auth/grant/${clientId}', { scope: 'openid email' });
        location.href = new URLSearchParams(location.search).get('callback_url') + '&g_continue';
      })()`);
    },
    close() {
      program.child.kill('SIGKILL');
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
