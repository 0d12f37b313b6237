import assert from 'node:assert/strict';
import { linkSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { cacheDirectory, nodeImage } from '../../src/host/image/image.ts';
import { imageArchive } from '../../src/host/image/provide.ts';
import { installationRoot } from '../../src/util/installation.ts';
import { command } from '../../src/util/process.ts';
import { noNode } from './ports/real-node.ts';

test('`image` builds a missing archive from the cached layers', { skip: noNode }, async (t) => {
  const cache = mkdtempSync(join(cacheDirectory(), 'image-command-'));
  t.after(() => rmSync(cache, { recursive: true }));
  mkdirSync(join(cache, 'image'));
  for (const layer of ['basePath', 'etcdPath'] as const) linkSync(nodeImage()[layer], nodeImage(cache)[layer]);
  const regent = [`REGENT_CACHE=${cache}`, process.execPath, join(installationRoot, 'src/bin/regent.ts')];
  const { tag, path } = JSON.parse(await command('env', [...regent, 'image', '--json'], { timeoutMs: 500_000 })) as Record<string, string>;
  assert.equal(imageArchive(String(path)).tag, tag);
});
