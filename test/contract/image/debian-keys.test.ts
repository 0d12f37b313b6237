import assert from 'node:assert/strict';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { callOnHost } from './build-host.ts';
import { createSigningKey } from './openpgp.ts';

const keyring = '/usr/share/keyrings/debian-archive-keyring.gpg';
const skip = process.getuid?.() !== 0 && 'mounts need root';

test("a step that uses apt gets Debian 13's keys on a host with an older keyring, which stays unchanged", { skip }, async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-keys-'));
  writeFileSync(join(folder.path, 'old.gpg'), createSigningKey().keyring);
  const host = { setup: `mount --bind '${folder.path}/old.gpg' ${keyring}` };
  for (const usesApt of [true, false]) {
    const args = ['grep', ['-F', 'Security Archive Automatic Signing Key (13/trixie)', keyring], { folder: folder.path, usesApt }];
    const { ok, output } = await callOnHost(host, 'steps.ts', `module.run(...${JSON.stringify(args)})`);
    assert.equal(ok, usesApt, output);
  }
});
