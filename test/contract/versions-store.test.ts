/** The contents manager with history, in the node image and on a share that is small enough to fill. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { command } from '../../src/util/process.ts';
import { noNode, NodeRoot } from './ports/real-node.ts';

const script = `
  mount --rbind /dev "$1/dev"
  for folder in tmp mnt/regent; do mount -t tmpfs -o size=40m scratch "$1/$folder"; done
  install -d -o 1000 -g 1000 "$1/mnt/regent/share"
  exec chroot --userspec=1000:1000 "$1" env -i PYTHONPATH=/usr/lib/regent/python /opt/jupyter/bin/python -Bc "$2"`;

test('the store of earlier versions', { skip: noNode }, async (t) => {
  const node = new NodeRoot();
  t.after(() => node.remove());
  const program = readFileSync(join(import.meta.dirname, 'versions/scenarios.py'), 'utf8');
  const output = await command('unshare', ['--mount', 'sh', '-ec', script, 'sh', node.image, program], { timeoutMs: 600_000 });
  for (const [name, error] of Object.entries(JSON.parse(output) as Record<string, string | null>))
    await t.test(name, () => assert.ok(error === null, error ?? ''));
});
