/** A cluster from an npm installation. The package suite shows that both sources install the same files; TEST_SOURCE=git selects the other. */
import assert from 'node:assert/strict';
import { globSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readRig } from '../../src/targets/local/description.ts';
import { freePort } from '../../src/targets/local/preconditions.ts';
import { cacheDirectory, nodeImage } from '../../src/provision/image/image.ts';
import { command, tryCommand } from '../../src/util/process.ts';
import { install, temporaryFolder, timeoutMs } from '../package/installation.ts';

const source = process.env['TEST_SOURCE'] === 'git' ? 'git' : 'tarball';
const name = `package${process.pid.toString(36)}`;

/** A cache with this checkout's downloads and node image. */
async function seedCache(cache: string): Promise<void> {
  mkdirSync(cache);
  const entries = (pattern: string): string[] => globSync(pattern, { cwd: cacheDirectory() });
  for (const entry of entries('{npm,python,node-wheel}')) symlinkSync(join(cacheDirectory(), entry), join(cache, entry));
  const copy = ['--archive', '--remove-destination', ...entries('{image,bin,etcd-*}').map((entry) => join(cacheDirectory(), entry)), cache];
  await command('cp', ['--link', ...copy]).catch(() => command('cp', copy, { timeoutMs }));
}

test(`installed from ${source} with the checkout deleted, Regent starts a cluster and replaces a killed leader`, async (t) => {
  const folder = temporaryFolder();
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const prefix = await install(folder, source, '--ignore-scripts');
  const env = { ...process.env, REGENT_CACHE: join(folder, 'my cache') };
  await seedCache(env.REGENT_CACHE);
  const regent = async (...args: readonly string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await tryCommand(join(prefix, 'bin/regent'), [...args, '--name', name], { env, timeoutMs });
    assert.equal(exitCode, 0, stdout + stderr);
    return stdout;
  };
  try {
    const report = await regent('up', '--listen', `127.0.0.1:${await freePort('127.0.0.1')}`);
    assert.match(report, / regent status --name/);
    assert.equal(readRig(name)?.image, nodeImage().tag);
    await regent('chaos', 'kill-leader');
    assert.equal((JSON.parse(await regent('verify', '--json')) as { ok: boolean }).ok, true);
    assert.match(await regent('doctor'), /No errors/);
  } finally {
    await regent('down', '--purge');
  }
});
