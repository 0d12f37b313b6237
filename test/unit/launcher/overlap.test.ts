/** The steps of a first start run side by side. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { installationRoot } from '../../../src/util/installation.ts';
import { FakeCheckout } from './fake-checkout.ts';

const skip = process.getuid?.() !== 0 && 'only root installs packages';

/** A checkout whose `up` has three steps left, which run the given scripts. `mark NAME` and `await NAME` synchronize them. */
async function withSteps({ apt, layers, page }: Record<'apt' | 'layers' | 'page', string>): Promise<FakeCheckout> {
  const checkout = new FakeCheckout();
  checkout.provideClusterTools();
  await checkout.run(['status']);
  checkout.remove('containerd');
  checkout.program('mark', `: >${checkout.folder}/$1`);
  checkout.program('await', `for _ in {1..1200}; do [ ! -e ${checkout.folder}/$1 ] || exit 0; /bin/sleep 0.05; done; mark timeout`);
  checkout.program('apt-get', '');
  checkout.program('unshare', apt);
  const node = `case $* in *--lower-layers) ${layers} ;; *vite*) ${page} ;; *main.ts*) echo started ;; esac`;
  writeFileSync(join(checkout.root, 'node_modules/.bin/node'), `#!/bin/bash\n${node}\n`);
  return checkout;
}

const isMarked = ({ folder }: FakeCheckout, name: string): boolean => existsSync(join(folder, name));

test("Debian's packages, the image's layers and the page are installed at the same time", { skip }, async () => {
  using checkout = await withSteps({ apt: 'mark a; await c', layers: 'mark b; await c', page: 'await a; await b; mark c' });
  const { stdout, stderr } = await checkout.run(['up']);
  assert.equal(stdout, 'started\n', stderr);
  assert.deepEqual([isMarked(checkout, 'c'), isMarked(checkout, 'timeout')], [true, false]);
});

for (const step of ['apt', 'layers', 'page'])
  test(`the command does not start if the step "${step}" fails`, { skip }, async () => {
    using checkout = await withSteps({ apt: ':', layers: ':', page: ':', [step]: 'mark failed; exit 3' });
    assert.partialDeepStrictEqual(await checkout.run(['up']), { code: 3, stdout: '' });
    assert.ok(isMarked(checkout, 'failed'));
    assert.equal(existsSync(join(checkout.cache, 'image/stamp')), false);
  });

test('Ctrl-C stops the steps in the background', { skip }, async () => {
  using checkout = await withSteps({ apt: 'exec hang a', layers: 'exec hang b', page: 'await a; await b; kill -INT 0' });
  // Bash cannot trap a signal that was ignored when it started.
  checkout.program('hang', 'trap "exit 130" INT; mark $1; for _ in {1..300}; do /bin/sleep 0.2; done; mark timeout');
  assert.equal((await checkout.run(['up'])).code, 130);
  assert.equal(isMarked(checkout, 'timeout'), false);
});

test('the builder of the lower layers loads without npm modules', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-no-modules-'));
  for (const entry of ['package.json', 'src']) cpSync(join(installationRoot, entry), join(folder.path, entry), { recursive: true });
  const args = ['--eval', "console.log(typeof (await import('./src/provision/image/build.ts')).main)"];
  assert.equal(execFileSync(process.execPath, args, { cwd: folder.path, encoding: 'utf8' }), 'function\n');
});
