/** The real Keycloak, from the unpacked distribution that `REGENT_TEST_KEYCLOAK` names, set up as the manual describes. */
import assert from 'node:assert/strict';
import { request } from 'node:http';
import { password } from '../../../jupyter/features/users/client.ts';
import { clientId, clientSecret } from '../../../jupyter/features/users/providers.ts';
import { until } from '../../../support/deadline.ts';
import { start } from '../../servers.ts';
import { freePort } from '../../../support/free-ports.ts';
import type { Internet } from './internet.ts';

export const keycloakFolder = process.env['REGENT_TEST_KEYCLOAK'];

interface Keycloak extends AsyncDisposable {
  leaveGroup(): Promise<void>;
  disable(): Promise<void>;
}

function realm(redirectUrl: string): object {
  const config = { 'claim.name': 'groups', 'full.path': 'true', 'id.token.claim': 'true', 'userinfo.token.claim': 'true' };
  const mapper = { name: 'groups', protocol: 'openid-connect', protocolMapper: 'oidc-group-membership-mapper', config };
  const user = { id: 'bob', username: 'bob', firstName: 'B', lastName: 'B', email: 'bob@example.org', emailVerified: true, enabled: true };
  return {
    realm: 'lab',
    enabled: true,
    groups: [{ id: 'science', name: 'Data Science' }],
    users: [
      { ...user, groups: ['/Data Science'], realmRoles: ['default-roles-lab'], credentials: [{ type: 'password', value: password }] },
    ],
    clients: [{ clientId, secret: clientSecret, redirectUris: [redirectUrl], protocolMappers: [mapper] }],
  };
}

export async function startKeycloak(internet: Internet, redirectUrl: string): Promise<Keycloak> {
  await using cleanup = new AsyncDisposableStack();
  const port = await freePort();
  const options = ['--db=dev-mem', '--http-host=127.0.0.1', `--http-port=${port}`, '--hostname=https://sso.example.org'];
  const env = { ...process.env, KC_BOOTSTRAP_ADMIN_USERNAME: 'admin', KC_BOOTSTRAP_ADMIN_PASSWORD: password };
  const { child, ended, output } = start(`${keycloakFolder}/bin/kc.sh`, ['start-dev', ...options], { env });
  cleanup.defer(async () => {
    await (child.kill(), ended);
  });
  internet.handler = (incoming, outgoing) => {
    const { url: path, method, headers } = incoming;
    const forwarded = request({ host: '127.0.0.1', port, path, method, headers }, (answer) =>
      answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
  };

  async function administer(method: string, path: string, body: object = {}): Promise<void> {
    const form = new URLSearchParams({ grant_type: 'password', client_id: 'admin-cli', username: 'admin', password });
    const login = await fetch(`http://127.0.0.1:${port}/realms/master/protocol/openid-connect/token`, { method: 'POST', body: form });
    const headers = { authorization: `Bearer ${JSON.parse(await login.text()).access_token}`, 'content-type': 'application/json' };
    const response = await fetch(`http://127.0.0.1:${port}/admin/realms${path}`, { method, headers, body: JSON.stringify(body) });
    assert.ok(response.ok, await response.text());
  }

  await until('Keycloak has started', () => output().includes('Listening on') || child.exitCode !== null, 300_000, 500);
  assert.equal(child.exitCode, null, output());
  await administer('POST', '', realm(redirectUrl));
  return Object.assign(cleanup.move(), {
    leaveGroup: () => administer('DELETE', '/lab/users/bob/groups/science'),
    disable: () => administer('PUT', '/lab/users/bob', { enabled: false }),
  });
}
