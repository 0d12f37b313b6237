import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { readOidcClient } from '../../../src/adapters/oidc-settings.ts';
import { Accounts } from '../../../src/daemon/accounts.ts';
import { noLogins } from '../../../src/domain/logins/state.ts';

const folder = mkdtempSync(join(tmpdir(), 'regent-accounts-'));
after(() => rmSync(folder, { recursive: true }));
const oidcSecretFile = join(folder, 'secret');
writeFileSync(oidcSecretFile, 'secret', { mode: 0o600 });
const settings = { logins: true, oidcIssuer: 'https://sso.example.org', oidcClientId: 'id', oidcSecretFile, oidcViewers: ['@example.org'] };
const ada = { name: 'ada@example.org', role: null, isLocal: false, sso: { subject: 'ada', groups: [] } };

const demotedIn = (snapshot) =>
  new Accounts({ key: { id: '', secret: randomBytes(32).toString('hex') }, snapshot }, settings, { jupyterToken: 'token' }).demotedUsers();

test('a slow or unreachable infra etcd does not hide a demotion from the jobs', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const answer = Promise.withResolvers();
  const demoted = demotedIn(() => answer.promise);
  t.mock.timers.tick(10_000);
  answer.resolve({ logins: { ...noLogins, accounts: [ada] } });
  assert.deepEqual(await demoted, [ada.name]);
  await assert.rejects(
    demotedIn(() => Promise.reject(new Error('unreachable'))),
    /unreachable/,
  );
});

test('without a setting, a user whom the provider disables loses access within a day', () => {
  assert.equal(readOidcClient(settings)?.recheckMs, 86_400_000);
});
