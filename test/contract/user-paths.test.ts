/** What a daemon does with the user's files, while their mount hangs so that not even SIGKILL frees a caller. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { configuredAccess, refuseContainerFiles } from '../../src/adapters/backup/access.ts';
import { readHostFiles } from '../../src/adapters/backup/host-files.ts';
import { restic } from '../../src/adapters/backup/restic.ts';
import { contentOf } from '../../src/adapters/clients/etcd-transport.ts';
import { readNotifyConfig } from '../../src/adapters/notify/destinations.ts';
import { readSecretFile } from '../../src/adapters/setting-files.ts';
import { ensureKeyFile } from '../../src/adapters/store/key-file.ts';
import { notebookOf } from '../../src/daemon/jobs/definition.ts';
import { readSettings } from '../../src/domain/settings.ts';
import { cacheUserFiles, isFileCached } from '../../src/util/file-cache.ts';
import { command, tryCommand } from '../../src/util/process.ts';
import { TlsFiles } from '../../src/util/tls-files.ts';
import { readUserFile } from '../../src/util/user-paths.ts';
import { until } from '../support/deadline.ts';
import { mountFrozen } from '../support/hanging-mount.ts';
import { ci } from '../support/tags.ts';

describe("the user's paths in a daemon", { skip: process.getuid?.() !== 0 && 'mounts need root' }, () => {
  const scratch = mkdtempSync(join(tmpdir(), 'regent-user-paths-'));
  after(() => rmSync(scratch, { recursive: true }));
  const newFolder = (): string => mkdtempSync(join(scratch, 'folder-'));
  function newSecret(folder: string): string {
    writeFileSync(join(folder, 'secret'), 'first', { mode: 0o600 });
    return join(folder, 'secret');
  }
  before(() => cacheUserFiles({ required: [] }, assert.fail));

  test('a frozen mount fails what needs it, and takes neither the event loop nor a thread', async () => {
    const folder = newFolder();
    const [secret, ownSecret] = [newSecret(folder), newSecret(newFolder())];
    const [keyFile, ownKeyFile] = [join(folder, 'key'), join(newFolder(), 'key')];
    const readCredentials = () => [ensureKeyFile(keyFile), readSecretFile(secret, 'flag'), contentOf(secret)];
    const credentials = readCredentials();
    ensureKeyFile(ownKeyFile);
    const warnings: string[] = [];
    {
      await using _mount = await mountFrozen(folder);
      assert.deepEqual(readCredentials(), credentials);
      const failing = [
        configuredAccess({ backupRepository: join(folder, 'backups'), backupPasswordFile: ownSecret }),
        configuredAccess({ backupRepository: scratch, backupPasswordFile: secret }),
        ...Array.from({ length: 20 }, () => readNotifyConfig(secret)),
      ].map((call) => assert.rejects(call, /does not respond/));
      const continuing = Promise.all([
        notebookOf(join(folder, 'a.ipynb'), folder),
        readHostFiles({ ...readSettings([]), keyFile: ownKeyFile, notify: secret }, (warning) => warnings.push(warning)),
      ]);
      assert.equal(await readFile(ownSecret, 'utf8'), 'first');
      await Promise.all(failing);
      assert.equal((await continuing)[0], 'a.ipynb');
      assert.match(warnings.join(), /^notify: .* does not respond, so it is not in the backup$/);
      await assert.rejects(readUserFile(secret), { code: 'REGENT_PATH_HANGS' });
      const children = await command('ps', ['-ww', '-o', 'args=', '--ppid', String(process.pid)]);
      assert.equal(children.split('\n').filter((line) => line.endsWith(secret)).length, 1, children);
      assert.deepEqual(readCredentials(), credentials);
    }
    assert.equal(String((await readUserFile(secret)).content), 'first');
  });

  test('a replaced credential is used without a restart', async () => {
    const secret = newSecret(newFolder());
    assert.equal(readSecretFile(secret, 'flag'), 'first');
    writeFileSync(secret, 'second');
    await until('the new content is read', () => readSecretFile(secret, 'flag') === 'second');
  });

  test('a start continues without a certificate that hangs, and waits for a key until its mount is replaced', async () => {
    const folder = newFolder();
    const [secret, certificate] = [newSecret(folder), join(folder, 'certificate')];
    const waits: string[] = [];
    let started: Promise<void>;
    {
      await using _mount = await mountFrozen(folder);
      started = cacheUserFiles({ required: [secret], optional: [certificate] }, (reason) => waits.push(reason));
      await until('the start reports its wait', () => waits.length > 0 && isFileCached(certificate), 20_000);
      assert.equal(new TlsFiles(certificate, certificate, { allowInvalid: true }).expiresMs, 0);
    }
    await started;
    assert.deepEqual([waits, readSecretFile(secret, 'flag')], [[`waiting for ${secret}, which does not respond`], 'first']);
  });

  test('a restic that cannot be killed is abandoned', async () => {
    const location = newFolder();
    await using _mount = await mountFrozen(location);
    const listing = restic({ location, password: 'p', variables: {} }, ['snapshots'], { idleTimeoutMs: 1_500 });
    await assert.rejects(buffer(listing), /no progress/);
  });

  test("a backup's repository and password file must not be on a container's own file system", ci, async (t) => {
    const folder = newFolder();
    const root = join(folder, 'root');
    for (const name of ['lower', 'upper', 'work', 'root']) mkdirSync(join(folder, name));
    await command('mount', [
      '-t',
      'overlay',
      '-o',
      `lowerdir=${folder}/lower,upperdir=${folder}/upper,workdir=${folder}/work`,
      'test',
      root,
    ]);
    t.after(() => tryCommand('umount', ['--recursive', root]));
    await command('sh', ['-ec', 'cd "$0"; mkdir root/volume; mount --bind lower root/volume; ln -s root/new link', folder]);
    for (const location of [join(root, 'mnt/backups'), join(folder, 'link')])
      await assert.rejects(refuseContainerFiles(location), /the backup repository .* is not on a volume/);
    await assert.rejects(refuseContainerFiles('s3:host/bucket', newSecret(root)), /the backup password file .* is not on a volume/);
    await refuseContainerFiles(join(root, 'volume/backups'), newSecret(join(root, 'volume')));
  });
});
