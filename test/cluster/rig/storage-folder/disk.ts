/** A small disk for the setting `storage`, and the notebook that fills it. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { clusterPaths } from '../../../../src/modes/local/description.ts';
import { removeFolder } from '../../../../src/modes/local/host/mounts.ts';
import { freeMibAt } from '../../../../src/util/files.ts';
import { command } from '../../../../src/util/process.ts';
import { JupyterClient } from '../../../servers/hosts/site/jupyter-client.ts';
import { eventually } from '../lifecycle/etcd-client.ts';
import { listen, name, regent } from '../test-cluster.ts';

/** Mounts a new ext4 without a reserve for root, and resolves to a folder on it that `--storage` accepts. */
export async function createDisk(size: string, cleanup: AsyncDisposableStack, ...mkfsOptions: readonly string[]): Promise<string> {
  const work = cleanup.adopt(mkdtempSync('/var/tmp/regent-test-'), removeFolder);
  const script = 'cd "$0"; chmod 755 .; mkdir disk; truncate -s "$1" image; shift; mkfs.ext4 -qm 0 "$@" image; mount -o loop image disk';
  await command('sh', ['-ec', script, work, size, ...mkfsOptions]);
  const folder = join(work, 'disk/my storage');
  mkdirSync(folder, { mode: 0o700 });
  return folder;
}

export const openJupyter = async (): Promise<JupyterClient> =>
  JupyterClient.open(process.pid, `http://${listen}/?token=${await regent('token')}`, { slowdown: 4 });

/** Puts the state of the test's next cluster on the disk of a folder from `createDisk`. */
export async function mountStateBeside(folder: string, cleanup: AsyncDisposableStack): Promise<void> {
  const { state } = clusterPaths(name);
  for (const path of [state, `${folder}-state`]) mkdirSync(path, { recursive: true });
  await command('mount', ['--bind', '--make-private', `${folder}-state`, state]);
  cleanup.defer(async () => {
    await command('umount', ['--lazy', state]);
    rmdirSync(state);
  });
  cleanup.defer(async () => {
    await regent('down', '--purge', '--force');
  });
}

export const awaitWrites = (isBlocked: boolean): Promise<unknown> =>
  eventually(`writes are ${isBlocked ? 'blocked' : 'allowed'}`, async () => {
    return /is full, so notebooks cannot write/.test(await regent('status')) === isBlocked || null;
  });

/** Takes all free space at once, and goes on trying for a while, as the reserve is released. */
const fill = `
import os, time
with open("/shared/notebooks/filler", "ab", buffering=0) as file:
    errors, deadline = set(), time.time() + 2
    while time.time() < deadline:
        for step in (2**26, 2**20):
            try:
                while True:
                    os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, step)
            except OSError as error:
                errors.add(error.strerror)
print(errors)
`;

/** Fills the disk of the share and the state with the file `filler` from a cell, and checks that a save then fails without damage. */
export async function fillDisk(jupyter: JupyterClient): Promise<void> {
  await jupyter.save('draft.txt', 'before');
  assert.match(await jupyter.runCell(fill), /No space left on device|File too large/);
  await awaitWrites(true);
  assert.ok(freeMibAt(clusterPaths(name).state) > 256, 'the cluster has its reserve');
  await assert.rejects(jupyter.save('draft.txt', 'x'.repeat(8_000_000)), /space|full/i);
  assert.equal(await jupyter.read('draft.txt'), 'before');
}

/** Starts a kernel that has a variable and a temporary file, and resolves to a function that checks both. */
export async function startBystander(jupyter: JupyterClient, fileMib: number): Promise<() => Promise<void>> {
  const kernel = await jupyter.startKernel();
  const create = `import os; x = 42; kept = open("/tmp/kept", "wb"); os.posix_fallocate(kept.fileno(), 0, ${fileMib} << 20)`;
  assert.equal(await jupyter.runInKernel(kernel, create), '');
  return async () => assert.equal(await jupyter.runInKernel(kernel, 'print(x, os.path.getsize("/tmp/kept") >> 20)'), `42 ${fileMib}\n`);
}
