/** A small disk for the setting `storage`, and the notebook that fills it. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { removeFolder } from '../../../../src/targets/local/host/mounts.ts';
import { command } from '../../../../src/util/process.ts';
import { JupyterClient } from '../../../servers/hosts/site/jupyter-client.ts';
import { listen, regent } from '../test-cluster.ts';

/** Mounts a new ext4 without a reserve for root, and resolves to a folder on it that `--storage` accepts. */
export async function createDisk(size: string, cleanup: AsyncDisposableStack): Promise<string> {
  const work = cleanup.adopt(mkdtempSync('/var/tmp/regent-test-'), removeFolder);
  const script = 'cd "$0"; chmod 755 .; mkdir disk; truncate -s "$1" image; mkfs.ext4 -qm 0 image; mount -o loop image disk';
  await command('sh', ['-ec', script, work, size]);
  const folder = join(work, 'disk/my storage');
  mkdirSync(folder, { mode: 0o700 });
  return folder;
}

export const openJupyter = async (): Promise<JupyterClient> =>
  JupyterClient.open(process.pid, `http://${listen}/?token=${await regent('token')}`, { slowdown: 4 });

const fill = `
import contextlib, os
with open("/shared/notebooks/filler", "ab", buffering=0) as file:
    for step in (2**26, 2**20):
        with contextlib.suppress(OSError):
            while True:
                os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, step)
    try:
        while True:
            file.write(bytes(1024))
    except OSError as error:
        print(error.strerror)
`;

/** Fills the disk with the file `filler` from a cell, and checks that a save then fails without damage. */
export async function fillDisk(jupyter: JupyterClient): Promise<void> {
  await jupyter.save('draft.txt', 'before');
  assert.match(await jupyter.runCell(fill), /No space left on device/);
  await assert.rejects(jupyter.save('draft.txt', 'x'.repeat(8_000_000)), /space|full/i);
  assert.equal(await jupyter.read('draft.txt'), 'before');
}
