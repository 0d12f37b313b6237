/** Backs the cluster up, purges it, and restores it with a notebook folder and logins. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readStatusOf } from '../../../src/modes/local/access/api.ts';
import { clusterPaths } from '../../../src/modes/local/description.ts';
import { command } from '../../../src/util/process.ts';
import { leftovers } from '../rig/leftovers.ts';
import { asUser, eventually } from '../rig/lifecycle/etcd-client.ts';
import { healthy, name, regent } from '../rig/test-cluster.ts';
import { assertDataKept, folderAndLogins, folderOwner, notebookFolder, workFolder } from './cluster.ts';
import { assertLoginHasSecret, setSecret } from './secrets.ts';
import { effectiveValues } from '../../support/effective-settings.ts';

const repository = join(workFolder, 'backups');
const passwordFile = join(workFolder, 'backup-password');
const repositoryOptions = ['--repository', repository, '--password-file', passwordFile];
let savedMemMib: number | undefined;
/** Each start measures the stalls, another test may take the addresses, and the restore names the others. */
const readSettings = () => effectiveValues(regent, /^(stall-ms|mesos|pool|inspect|egress-mode|notebook-dir|logins|oidc-.*|notify)$/);
let originalSettings: object;

export function backupTests(): void {
  test('after a restart with a repository, the schedule takes the first backup', async () => {
    writeFileSync(passwordFile, 'correct horse battery staple\n', { mode: 0o600 });
    savedMemMib = (await healthy()).applied?.memMib;
    await setSecret();
    await regent('down');
    await regent('up', '--backup-repository', repository, '--backup-password-file', passwordFile);
    const { lastSuccess, lastFailure } = await eventually('a backup has ended', async () => {
      const { backup } = await readStatusOf(name);
      return (backup?.lastSuccess ?? backup?.lastFailure) == null ? null : backup;
    });
    assert.ok(lastSuccess, JSON.stringify(lastFailure));
    assert.partialDeepStrictEqual(JSON.parse(await regent('backup list', '--json')), { backups: [{ id: lastSuccess.id }] });
  });

  test('restic alone extracts notebooks and home files from a manual backup', async () => {
    await asUser(`cd /shared/notebooks; echo later >later.txt; python3 -c 'import os; os.setxattr("later.txt", "user.origin", b"survey")'`);
    const { id } = JSON.parse(await regent('backup', '--json')) as { id: string };
    originalSettings = await readSettings();
    const dump = `restic --no-cache -r "$1" -p "$2" dump --tag backup=${id} --path /files.tar latest /files.tar | tar -xO "$3"`;
    const extract = (file: string): Promise<string> =>
      command('sh', ['-c', dump, 'sh', repository, passwordFile, file], { timeoutMs: 120_000 });
    assert.equal(await extract('./notebooks/later.txt'), 'later\n');
    assert.equal(await extract('./home/kept.txt'), 'home\n');
  });
}

export function purgeTests(): void {
  test('a purge leaves no data, process, mount or packet rule', async () => {
    await regent('down', '--purge');
    assert.deepEqual(await leftovers(name), []);
    assert.ok(!existsSync(clusterPaths(name).state));
  });
}

export function restoreTests(): void {
  test("a restore returns the data and settings, puts the notebooks into the user's folder, and pauses the jobs", async () => {
    await regent('restore', ...repositoryOptions, ...folderAndLogins);
    await assertDataKept();
    await assertLoginHasSecret();
    assert.equal((await healthy()).applied?.memMib, savedMemMib);
    assert.deepEqual(await readSettings(), originalSettings);
    const file = join(notebookFolder, 'later.txt');
    assert.deepEqual([readFileSync(file, 'utf8'), statSync(file).uid], ['later\n', folderOwner]);
    assert.equal(await command('python3', ['-c', 'import os, sys; print(os.getxattr(sys.argv[1], "user.origin"))', file]), "b'survey'\n");
    assert.match(await regent('jobs list'), /^nightly .* paused /m);
  });
}
