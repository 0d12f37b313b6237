// @tags ci linux
/** The script that looks for the share's marker, on folders that are not a healthy share. */
import assert from 'node:assert/strict';
import { chmodSync, chownSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { script } from '../../src/adapters/ssh/scripts.ts';
import { command } from '../../src/util/process.ts';

const user = 1000;
const marker = '/shared/.regent/marker.test.1';
/** As on NFS with root_squash, root has no more rights than any other account. */
const squashed = ['setpriv', '--bounding-set=-dac_override,-dac_read_search'];

interface Container {
  readonly share: string;
  readonly runFolder: string;
  readonly run: (args: readonly string[], wrapper?: readonly string[]) => Promise<string>;
}

function newContainer(t: TestContext): Container {
  const root = mkdtempSync(join(tmpdir(), 'regent-marker-'));
  t.after(() => rmSync(root, { recursive: true }));
  chmodSync(root, 0o755);
  const [share, runFolder] = [join(root, 'share'), join(root, 'run')];
  mkdirSync(share, 0o755);
  mkdirSync(runFolder);
  chownSync(share, user, user);
  writeFileSync(join(root, 'chpst'), `#!/bin/sh\nshift 2\nexec setpriv --reuid=${user} --regid=${user} --clear-groups "$@"\n`, {
    mode: 0o755,
  });
  const paths: Readonly<Record<string, string>> = {
    '/shared': share,
    '/run/regent': runFolder,
    '/mnt/regent': root,
    '/usr/lib/regent': resolve(import.meta.dirname, '../../image/rootfs/usr/lib/regent'),
  };
  async function run(args: readonly string[], wrapper: readonly string[] = []): Promise<string> {
    const text = script('share-marker', ...args)
      .replaceAll(new RegExp(Object.keys(paths).join('|'), 'g'), (path) => paths[path] ?? path)
      .replace('read -r -t 2 ', 'read -r ');
    return (await command('env', [`PATH=${root}:${process.env['PATH']}`, ...wrapper, 'bash', '--norc', '-c', text])).trim();
  }
  return { share, runFolder, run };
}

/** Leaves an empty folder of root in place of the share. */
function unmount({ share }: Container): void {
  rmSync(share, { recursive: true });
  mkdirSync(share, 0o755);
}

describe("the share's marker", { skip: process.getuid?.() !== 0 && 'needs root' }, () => {
  test('an empty mount point gets time for a remount, unless it could accept a save', async (t) => {
    const container = newContainer(t);
    const { share, runFolder, run } = container;
    await run(['mark', marker]);
    assert.equal(await run(['read', marker]), 'present');
    unmount(container);
    assert.equal(await run(['read', marker]), 'unknown');
    chmodSync(share, 0o777);
    assert.equal(await run(['read', marker]), 'absent');
    unmount(container);
    mkdirSync(join(share, 'notebooks'));
    assert.equal(await run(['read', marker]), 'absent');
    unmount(container);
    const past = new Date(Date.now() - 60_000);
    utimesSync(join(runFolder, 'marker-seen'), past, past);
    assert.equal(await run(['read', marker]), 'absent');
  });

  test('a mount point with mode 000 is an unavailable share, and root writes nothing there', async (t) => {
    const container = newContainer(t);
    unmount(container);
    chmodSync(container.share, 0);
    for (const args of [
      ['read', marker, 'prepare'],
      ['mark', marker],
      ['probe', '/shared/probe'],
      ['find', '/shared/notebooks'],
    ])
      assert.equal(await container.run(args), 'unknown', args[0]);
    assert.deepEqual(readdirSync(container.share), []);
  });

  test('a new container finds an empty mount point at once, and writes nothing there', async (t) => {
    const container = newContainer(t);
    unmount(container);
    assert.equal(await container.run(['read', marker, 'prepare']), 'absent');
    assert.ok(!existsSync(join(container.share, 'notebooks')));
  });

  test("a share that cannot be marked gets the notebook folder, and keeps the user's file", async (t) => {
    const { share, run } = newContainer(t);
    writeFileSync(join(share, '.regent'), 'mine');
    assert.equal(await run(['mark', marker]), 'unknown');
    assert.deepEqual([existsSync(join(share, 'notebooks')), await command('cat', [join(share, '.regent')])], [true, 'mine']);
  });

  for (const mode of [0o755, 0o700])
    test(`a share with root_squash and mode ${mode.toString(8)} gets the notebook folder, and counts against no container`, async (t) => {
      const { share, run } = newContainer(t);
      chmodSync(share, mode);
      assert.equal(await run(['read', marker, 'prepare'], squashed), 'unknown');
      assert.ok(existsSync(join(share, 'notebooks')));
    });
});
