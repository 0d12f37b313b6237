/** Loads images into a real Docker, which runs in namespaces of its own. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { loadImage } from '../../src/adapters/docker/load-image.ts';
import { planArchive } from '../../src/host/image/archive.ts';
import { command, tryCommand } from '../../src/util/process.ts';
import { until } from '../support/deadline.ts';
import { skipUnless } from '../support/prerequisites.ts';

/** Each layer has one file, which contains its own name. */
async function buildArchive(root: string, files: readonly string[]) {
  const tag = `sample:${files.join('-')}`;
  const folder = mkdtempSync(join(root, 'image-'));
  const layerOf = (file: string) => join(root, `${file}.tar`);
  for (const file of files) {
    writeFileSync(join(root, file), file);
    await command('tar', ['-cf', layerOf(file), '--mtime=@0', '-C', root, file]);
  }
  const digests = files.map((file) =>
    createHash('sha256')
      .update(readFileSync(layerOf(file)))
      .digest('hex'),
  );
  const { layers, texts } = planArchive({ tag, digests, config: { Cmd: ['none'] }, created: '2020-01-01T00:00:00Z' });
  for (const [path, text] of Object.entries(texts)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  for (const [k, file] of files.entries()) renameSync(layerOf(file), join(folder, layers[k]));
  await command('tar', ['-cf', `${folder}.tar`, '-C', folder, ...Object.keys(texts), ...layers]);
  return { tag, archive: `${folder}.tar` };
}

test('Docker gets only new layers, and each image is complete', { skip: skipUnless(process.getuid?.() === 0, 'needs root') }, async (t) => {
  const root = mkdtempSync('/var/tmp/regent-load-');
  const engine = ['-H', `unix://${root}/socket`];
  const start = `mount -t tmpfs private /run && echo {} >/run/config && exec dockerd --config-file /run/config --data-root /run/data \
    --storage-driver vfs --bridge none --iptables=false "$@"`;
  const dockerd = spawn('unshare', ['--net', '--pid', '--mount-proc', '--kill-child', 'sh', '-c', start, 'sh', ...engine], {
    stdio: 'ignore',
  });
  const exited = once(dockerd, 'exit');
  t.after(async () => {
    dockerd.kill('SIGKILL');
    await exited;
    rmSync(root, { recursive: true });
  });
  await until('Docker runs', async () => (await tryCommand('docker', [...engine, 'version'])).exitCode === 0, 120_000, 200);

  for (const [files, skipped, isRefused] of [
    [['a', 'b', 'c'], 0, false],
    [['a', 'b', 'd'], 2, false],
    [['a', 'e', 'c'], 1, false],
    [['b', 'c'], 0, false],
    [['a', 'f'], 1, true],
  ] as const) {
    const { tag, archive } = await buildArchive(root, files);
    const words: string[] = [];
    const run: typeof command = (program, args, options) => {
      words.push(...args);
      return command(isRefused && program === 'bash' ? 'false' : program, args, options);
    };
    await loadImage(run, engine, archive);
    assert.equal(words.join().split('/layer.tar').length - 1, skipped, tag);
    assert.equal(words.includes('--input'), skipped === 0 || isRefused, `whether all of ${tag} was loaded`);
    const read = `docker "$@" export $(docker "$@" create ${tag}) | tar -xO ${files.join(' ')}`;
    assert.equal(await command('sh', ['-c', read, 'sh', ...engine]), files.toSorted((a, b) => a.localeCompare(b)).join(''));
  }
});
