/** certificates.test.ts checks the certificates with OpenSSH. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openAuthority } from '../../../../src/adapters/ssh/authority.ts';
import { memorySecrets } from '../../../support/memory-secrets.ts';

test("the authorities have ECDSA keys, which OpenSSH verifies faster, and the daemon's key is ed25519", async () => {
  const { hostCas, userCas, daemonKeys } = await openAuthority('c', memorySecrets());
  assert.deepEqual(
    [...hostCas, ...userCas, ...daemonKeys.map(({ publicKey }) => publicKey)].map((key) => key.split(' ')[0]),
    ['ecdsa-sha2-nistp256', 'ecdsa-sha2-nistp256', 'ssh-ed25519'],
  );
});

test('an authority with an unreadable key reports that it cannot sign', async () => {
  const secrets = memorySecrets();
  await secrets.replaceSecret('ssh-host-ca', JSON.stringify({ privateKey: 'unreadable', publicKey: '' }));
  const authority = await openAuthority('c', secrets);
  assert.throws(() => authority.signHost(authority.daemonKeys[0]?.publicKey ?? '', 'task', []), { code: 'REGENT_SSH_AUTHORITY' });
});
