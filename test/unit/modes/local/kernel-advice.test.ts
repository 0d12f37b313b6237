import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkKernel, isRoot } from '../../../../src/modes/local/lifecycle/host-checks.ts';

test('a missing kernel feature and a refused namespace each name their own fix', { skip: !isRoot && 'needs root' }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'regent-kernel-'));
  t.after(() => rmSync(folder, { recursive: true }));
  process.env['PATH'] = folder;
  const install = (program: string, script: string): void => writeFileSync(join(folder, program), `#!/bin/sh\n${script}`, { mode: 0o755 });
  for (const program of ['ip', 'nft']) install(program, '');

  install('unshare', 'echo bridges');
  await assert.rejects(checkKernel(), { message: 'the kernel lacks bridges', next: /modprobe -a .*bridge.* outside any container/ });
  install('unshare', 'exit 1');
  await assert.rejects(checkKernel(), { message: /^cannot create a network namespace/, next: /compose\.yaml/ });
});
