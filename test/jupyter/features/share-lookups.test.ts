// @tags ci
/** Without the cache, every path that Jupyter passes to the kernel costs a round trip per component. strace counts them. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { command } from '../../../src/util/process.ts';
import { noNode, NodeRoot } from '../../contract/ports/real-node.ts';

const script = `
  mount --rbind /dev "$1/dev"
  for folder in tmp mnt/regent; do mount -t tmpfs scratch "$1/$folder"; done
  install -d -o 1000 -g 1000 "$1/mnt/regent/share" "$1/mnt/regent/share/notebooks"
  exec strace -f --seccomp-bpf -o "$2" --trace=%file,fsync chroot --userspec=1000:1000 "$1" \\
    env -i PYTHONPATH=/usr/lib/regent/python /opt/jupyter/bin/python -Bc "$3"`;

describe("Jupyter's requests on the share", { skip: noNode }, () => {
  let node: NodeRoot;
  let trace: string;
  before(async () => {
    node = new NodeRoot();
    const file = join(node.folder, 'trace');
    const program = readFileSync(join(import.meta.dirname, 'share_lookups.py'), 'utf8');
    await command('unshare', ['--mount', 'sh', '-ec', script, 'sh', node.image, file, program], { timeoutMs: 600_000 });
    trace = readFileSync(file, 'utf8');
  });
  after(() => node.remove());

  function callsOf(request: string): readonly string[] {
    const part = trace.split('"/mark/').find((text) => text.startsWith(`${request}"`)) ?? assert.fail(`no ${request} in the trace`);
    return part.split('\n');
  }

  // Release 0.3.0 made 34, 22 and 29.
  for (const [request, limit] of Object.entries({ save: 18, 'save with history': 16, open: 8, checkpoint: 20 }))
    test(`${request} resolves at most ${limit} paths`, () => {
      const calls = callsOf(request).filter((line) => /"\/(shared|mnt\/regent\/share)\//.test(line));
      assert.ok(calls.length > 0 && calls.length <= limit, `${calls.length}:\n${calls.join('\n')}`);
    });

  test('a save and a checkpoint sync the file before its rename, and file and folder after it', () => {
    const syncsOf = (request: string): string[] => callsOf(request).flatMap((line) => /^\d+ +(fsync|rename)\w*\(/.exec(line)?.[1] ?? []);
    for (const request of ['save', 'save with history', 'checkpoint'])
      assert.deepEqual(syncsOf(request), ['fsync', 'rename', 'fsync', 'fsync']);
  });
});
