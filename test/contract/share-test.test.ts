// @tags ci
/** The share test on local file systems. A bindfs mount stands for a client with its own cache and locks. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { requireEmptyShare } from '../../src/adapters/backup/restore-share.ts';
import { missingPrivilege } from '../../src/host/needs/privileges.ts';
import type { ShareHost } from '../../src/modes/servers/share-test/probe.ts';
import { testShare } from '../../src/modes/servers/share-test/run.ts';
import { command, tryCommand } from '../../src/util/process.ts';
import { until } from '../support/deadline.ts';
import { mountHanging } from '../support/hanging-mount.ts';
import { skipUnless } from '../support/prerequisites.ts';
import { hostsWith } from '../support/share-hosts.ts';

const hasBindfs = (await tryCommand('bindfs', ['--version'])).exitCode === 0;

describe('the share test', { skip: missingPrivilege() === null ? skipUnless(hasBindfs, 'needs bindfs') : 'needs to mount' }, () => {
  let cleanup: AsyncDisposableStack;
  let [root, share, disk] = ['', '', ''];

  beforeEach(() => {
    cleanup = new AsyncDisposableStack();
    root = cleanup.adopt(mkdtempSync(join(tmpdir(), 'regent-share-test-')), (path) => rmSync(path, { recursive: true }));
    [share, disk] = [join(root, "the site's share"), join(root, 'disk')];
    for (const folder of [share, join(disk, 'notebooks')]) mkdirSync(folder, { recursive: true });
  });
  afterEach(() => cleanup.disposeAsync());

  async function client(...options: readonly string[]): Promise<string> {
    const path = mkdtempSync(join(root, 'client-'));
    await command('bindfs', [...options, disk, path]);
    cleanup.defer(async () => {
      await command('umount', ['--lazy', path]);
    });
    return path;
  }

  /** Also checks that the share is left as it was. */
  async function problemsOf(...folders: readonly string[]): Promise<readonly string[]> {
    const problems = await testShare(hostsWith(share, folders), share, 120_000);
    assert.deepEqual([readdirSync(disk), readdirSync(share)], [['notebooks'], []]);
    return problems.map(({ message }) => message);
  }

  test('passes on a folder that twelve hosts share', async () => {
    assert.deepEqual(await problemsOf(...Array<string>(12).fill(disk)), []);
  });

  test('names a host that has no mount, or another file system', async () => {
    const failure = 'the hosts do not share one file system';
    assert.deepEqual(await problemsOf(disk, share, disk), [`${failure} (host2: ${share} is a local folder)`]);
    assert.deepEqual(await problemsOf(disk, disk, root), [`${failure} (host3: lacks a folder that host1 created)`]);
  });

  test('finds each property that one caching client breaks', async () => {
    const caching = await client('-o', 'kernel_cache,attr_timeout=600,entry_timeout=600,negative_timeout=600');
    assert.deepEqual(await problemsOf(disk, caching, disk), [
      'locks do not exclude each other (host2: got an fcntl lock that host1 held)',
      'a counter under a lock loses updates (host2: counted 3 of 4 updates, in turns with host1)',
      'a new file is not seen at once (host2: cannot read a file that host1 created)',
      'a rename is not seen at once (host2: missed a rename by host1)',
    ]);
  });

  for (const [option, expected] of Object.entries({
    '-r': /the notebooks \(host2: .*Read-only file system/,
    '--force-user=65534': /the notebooks \(host2: cannot create a folder that belongs to root/,
    '--chown-ignore': /the notebooks \(host2: cannot give a folder to uid 1000/,
    '--no-allow-other': /the notebooks \(host2: cannot write a file as uid 1000: Permission denied/,
    '--chmod-ignore': /a file operation fails \(host2: cannot set the mode of a file/,
    '--rename-deny': /a file operation fails \(host2: cannot rename an open file/,
  }))
    test(`names the operation that fails with ${option}`, async () => {
      assert.match((await problemsOf(disk, await client(option), disk)).join('\n'), expected);
    });

  test('gives up on a mount that hangs', async () => {
    cleanup.use(await mountHanging(share));
    const [problem] = await testShare(hostsWith(share, [share, share]), join(share, 'hang'), 1_000);
    assert.equal(problem?.message, 'the test did not finish (host1: the share did not respond in time)');
  });

  test('deletes its files if a host is lost halfway', async () => {
    const [first = assert.fail(), second = assert.fail()] = hostsWith(share, [disk, disk]);
    const lost: ShareHost = { ...second, spawn: (argv) => second.spawn(['sh', '-c', 'sed -u /postdate/Q | "$@"', 'sh', ...argv]) };
    const [problem] = await testShare([first, lost], share, 120_000);
    assert.equal(problem?.message, 'the test did not finish (host2: the connection closed)');
    await until('only the notebooks remain', () => readdirSync(disk).join() === 'notebooks');
  });

  test('leaves nothing that stops a restore if the first host crashes', async () => {
    const [first = assert.fail(), second = assert.fail()] = hostsWith(share, [disk, disk]);
    const script = 'exec "$@" < <(sed -u /postdate/Q; kill -KILL $$)';
    await testShare(
      [{ ...first, spawn: (argv) => first.spawn(['bash', '--norc', '-c', script, 'bash', ...argv]) }, second],
      share,
      120_000,
    );
    assert.equal(readdirSync(disk).length, 2);
    assert.doesNotThrow(() => requireEmptyShare(disk, 'backup'));
  });

  test('asks for Python on a host without it', async () => {
    const bare: ShareHost = { label: 'bare', spawn: (argv) => spawn('env', [`PATH=${root}`, ...argv]) };
    const [problem] = await testShare([...hostsWith(share, [disk]), bare], share, 120_000);
    assert.match(`${problem?.message} ${problem?.fix}`, /bare: python3 is missing\) Install the package python3/);
  });
});
