/** How the launcher manages the cached copies of an npm package. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { FakeCheckout } from './fake-checkout.ts';

function fakePackage(): FakeCheckout {
  const fake = new FakeCheckout();
  renameSync(join(fake.root, 'package-lock.json'), join(fake.root, 'npm-lock.json'));
  for (const entry of ['package.json', 'tsconfig.json', 'docs']) writeFileSync(join(fake.root, entry), '');
  return fake;
}

test('two first runs install once, and write nothing into the package', async () => {
  using fake = fakePackage();
  const runs = await Promise.all([fake.run(['status']), fake.run(['status'])]);
  for (const { stdout, stderr } of runs) assert.equal(stdout, 'node: status\n', stderr);
  assert.deepEqual(
    fake.calls().map((call) => call.split(' ')[0]),
    ['python3', 'conda', 'npm'],
  );
  assert.equal(existsSync(join(fake.root, 'node_modules')), false);
});

test('changed sources get a new copy, and only old copies that are not in use are removed', async (t) => {
  using fake = fakePackage();
  const install = async (source: string): Promise<string> => {
    writeFileSync(join(fake.root, 'src', source), '');
    await fake.run(['status']);
    return join(globSync(join(fake.cache, 'runtime/*/src', source))[0] ?? assert.fail('no copy'), '../..');
  };
  const [unused, running, recent] = [await install('a'), await install('b'), await install('c')];
  copyFileSync('/bin/cat', join(running, 'cat'));
  const program = spawn(join(running, 'cat'));
  t.after(() => program.kill());
  await once(program, 'spawn');
  for (const copy of [unused, running]) utimesSync(copy, 0, 0);
  await install('d');
  assert.deepEqual([unused, running, recent].map(existsSync), [false, true, true]);
});

test('an incomplete package is reported as such', async () => {
  using fake = fakePackage();
  rmSync(join(fake.root, 'npm-lock.json'));
  const { code, stderr } = await fake.run(['status']);
  assert.equal(code, 3);
  assert.match(stderr, /is incomplete.*\n.*Install Regent again/);
});

test('an account without a home gets a temporary cache, but not through a link', async () => {
  using fake = fakePackage();
  const uid = process.getuid?.() || 65534;
  const tmp = join(fake.folder, 'tmp');
  mkdirSync(tmp);
  chmodSync(tmp, 0o1777);
  const options = { environment: { REGENT_CACHE: '', TMPDIR: tmp }, ...(process.getuid?.() === 0 && { as: uid }) };
  const { stdout, stderr } = await fake.run(['status'], options);
  assert.equal(stdout, 'node: status\n', stderr);
  renameSync(join(tmp, `regent-cache-${uid}`), join(tmp, 'other'));
  symlinkSync('other', join(tmp, `regent-cache-${uid}`));
  assert.match((await fake.run(['status'], options)).stderr, /cannot use .* as the cache folder/);
});
