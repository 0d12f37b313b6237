/** The kernel supervisor and Jupyter must not take a dead mount of the share for missing files. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { rootfsDirectory } from '../../../src/provision/image/image.ts';
import { skipUnless } from '../../prerequisites.ts';

const python = '/usr/bin/python3';
const options = { skip: skipUnless(spawnSync(python, ['--version']).status === 0, 'Python is missing') };

function run(code: string): string {
  const program = `import asyncio, errno, io, os, sys
from unittest import mock
sys.path.insert(0, sys.argv[1])
# This module needs the Python of the image.
sys.modules["regent_kernels.tasks"] = mock.Mock()
from regent_jupyter.kernels import share
from regent_jupyter.kernels.server import open_list
dead = OSError(errno.ENOTCONN, "dead mount")
open_list.RETRY_S = share.RETRY_S = 0
${code}`;
  const folder = join(rootfsDirectory, 'usr/lib/regent/python');
  const { stdout, stderr } = spawnSync(python, ['-B', '-c', program, folder], { encoding: 'utf8', timeout: 60_000 });
  assert.notEqual(stdout, '', stderr);
  return stdout.trim();
}

test('the list of open kernels is read once the share is back', options, () => {
  const code = `with mock.patch.object(open_list, "open", create=True, side_effect=[dead, dead, io.StringIO('{"terminals": ["1"]}')]):
    print([record["id"] for record in asyncio.run(open_list.read("/"))])`;
  assert.equal(run(code), "['terminal/1']");
});

test('a kernel start waits for the mount, and fails if it stays dead', options, () => {
  const code = `with mock.patch("os.open", side_effect=[dead, dead, os.open("/", os.O_RDONLY)]) as opening:
    share.wait_for_mount(60)
    print(opening.call_count)
with mock.patch("os.open", side_effect=dead):
    try:
        share.wait_for_mount(0)
    except OSError as error:
        print(error.strerror)`;
  assert.equal(run(code), '3\ndead mount');
});
