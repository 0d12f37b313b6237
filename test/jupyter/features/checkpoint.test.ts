/** The checkpoint cases that need a cgroup, a mount, or the image's locales and paths. The others are in image/python/tests/checkpoint. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { tryCommand } from '../../../src/util/process.ts';
import { noNode, NodeRoot } from '../../contract/ports/real-node.ts';

const scripts = {
  'memory_limit.py': 'a kernel with an array of 1126 MiB survives in 2 GiB',
  'full_share.py': 'a full share gives a warning and no outdated value',
  'cached_settings.py': 'restored settings take effect although libc or a library caches them',
  'releases.py': 'the checkpoints of earlier releases are restored whole, with their paths',
};

describe('kernel checkpoints', { skip: noNode, concurrency: 2 }, () => {
  let root: NodeRoot;
  before(() => void (root = new NodeRoot()));
  after(() => root.remove());

  for (const [script, name] of Object.entries(scripts))
    test(name, async () => {
      const args = [join(import.meta.dirname, 'checkpoint/container.sh'), root.image, script, join(root.folder, script)];
      const { exitCode, stdout, stderr } = await tryCommand('sh', args, { timeoutMs: 600_000 });
      assert.equal(exitCode, 0, stdout + stderr);
    });
});
