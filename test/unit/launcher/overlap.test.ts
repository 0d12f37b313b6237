/** The steps of a first start run side by side, and survive an interruption. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { command, tryCommand } from '../../../src/util/process.ts';
import { CommandCheckout } from './command-checkout.ts';
import { needsPrivileges } from './fake-checkout.ts';

const checkout = await CommandCheckout.create();
after(() => checkout[Symbol.dispose]());

/** Leaves `up` three steps, which run the given scripts. `mark NAME`, `await NAME` and `hold NAME` synchronize them. */
function setSteps({ apt = ':', layers = ':', page = ':' }): void {
  checkout.provideClusterTools('containerd');
  checkout.program('mark', `: >${checkout.folder}/$1`);
  checkout.program('await', `for _ in {1..1000}; do [ ! -e ${checkout.folder}/$1 ] || exit 0; /bin/sleep 0.05; done; mark timeout`);
  // Marks, and waits for Ctrl-C. It starts no child, because Bash can lose a SIGINT that arrives just as one exits, even with a trap.
  checkout.program('hold', `: >${checkout.folder}/$1; exec /bin/sleep 60`);
  checkout.program('apt-get', `[[ $* == *install* ]] || exit 0; ${apt}`);
  checkout.program('build-layers', layers);
  checkout.program('build-page', page);
}

test("Debian's packages, the image's layers and the page are installed at the same time", needsPrivileges, async () => {
  checkout.reset();
  setSteps({ apt: 'mark a; await c', layers: 'mark b; await c', page: 'await a; await b; mark c' });
  assert.match((await checkout.runIsolated(['up'])).stderr, /reached the last step/);
  assert.deepEqual(checkout.callsOf(/^mark/).toSorted(), ['mark a', 'mark b', 'mark c']);
});

test('if one step fails, the others finish, and the command does not start', needsPrivileges, async () => {
  checkout.reset();
  for (const step of ['page', 'apt', 'layers']) {
    const other = `await ${step}`;
    setSteps({ apt: other, layers: other, page: other, [step]: `mark ${step}; exit 1` });
    const { code, stderr } = await checkout.runIsolated(['up']);
    assert.equal(code, 3);
    assert.match(stderr, step === 'apt' ? /installed the inspector's page/ : /installed Debian packages/);
  }
  assert.deepEqual(checkout.callsOf(/^build-image|^mark timeout/), []);
});

test('Ctrl-C stops all steps, and the next run repeats only those', needsPrivileges, async () => {
  checkout.reset();
  setSteps({ apt: 'exec hold x', layers: 'exec hold y', page: 'await x; await y; kill -INT 0' });
  assert.equal((await checkout.runIsolated(['up'])).code, 130);
  const { exitCode } = await tryCommand('flock', ['--wait', '30', join(checkout.cache, 'lock'), 'true']);
  assert.equal(exitCode, 0, `a step still holds the lock, after these calls:\n${checkout.calls().join('\n')}`);
  setSteps({});
  const { stderr } = await checkout.runIsolated(['up']);
  assert.match(stderr, /installed the inspector's page[^]*reached the last step/);
  assert.doesNotMatch(stderr, /scripts for reports/);
  assert.deepEqual(checkout.callsOf(/^mark timeout/), []);
});

test('a build that outlives its command keeps the next installation waiting', needsPrivileges, async () => {
  checkout.reset();
  setSteps({ layers: 'kill $PPID; await end' });
  checkout.provideClusterTools();
  await checkout.run(['inspect', '/nonexistent.json']);
  assert.equal((await checkout.runIsolated(['up'])).code, 143);
  const lock = join(checkout.cache, 'lock');
  const { exitCode } = await tryCommand('flock', ['--nonblock', lock, 'true']);
  checkout.write('end', '');
  assert.equal(exitCode, 1);
  await command('flock', [lock, 'true']);
});
