/** A server's client relies on bricks that sync every write. Needs no cluster. */
import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { test } from 'node:test';
import type { HookContext } from '../../../src/modes/servers/part.ts';
import { makeBrickSynchronous } from '../../../src/modes/servers/parts/gluster/brick.ts';
import { hostPaths } from '../../../src/modes/servers/paths.ts';
import { command } from '../../../src/util/process.ts';

test('the files of a brick that was copied to another disk become synchronous, but not the targets of its links', async (t) => {
  using folder = mkdtempDisposableSync('/var/tmp/regent-brick-');
  const sh = (script: string): Promise<string> => command('sh', ['-ec', `cd ${folder.path}; ${script}`]);
  const home = 'glusterfs/brick/data/home';
  await sh(`mkdir -p ${home}/deep; touch outside '${home}/deep/-a b'; ln -s $PWD/outside ${home}/link`);
  const warnings: string[] = [];
  const context: Pick<HookContext, 'paths' | 'run' | 'report'> = {
    paths: { ...hostPaths('copied'), data: folder.path },
    run: command,
    report: (warning) => void warnings.push(warning),
  };
  await makeBrickSynchronous(context as HookContext);
  if (warnings.length > 0) return t.skip('this file system cannot hold a brick');
  assert.equal(await sh(`lsattr -d ${home} ${home}/deep/* outside | cut -c3`), 'S\nS\n-\n');
});
