/** The launcher decides the same in every locale. The fake programs translate and collate by the variables that glibc reads. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { FakeCheckout } from './fake-checkout.ts';

const german = { LANG: 'de_DE.UTF-8', LANGUAGE: 'de' };
const isGerman = '[[ ${LC_ALL:-$LANG} == de_* ]]';
const skip = process.getuid?.() !== 0 && 'only root installs packages';

for (const [program, english, translated, cause] of [
  ['apt-get', "You don't have enough free space in /var", 'Sie haben nicht genug Platz in /var', /the disk is full/],
  ['unshare', 'unshare failed: Operation not permitted', 'unshare ist fehlgeschlagen', /does not allow mount namespaces/],
] as const)
  test(`a local failure of ${program} is recognized in a German locale`, { skip }, async () => {
    using checkout = new FakeCheckout();
    for (const tool of ['apt-get', 'dpkg', 'mount', 'systemctl']) checkout.program(tool, '');
    checkout.program('unshare', 'exec "${@:3}"');
    checkout.program(program, `if ${isGerman}; then echo "${translated}"; else echo "${english}"; fi; exit 1`);
    assert.match((await checkout.run(['up'], { environment: german })).stderr, cause);
  });

function withCollation(checkout: FakeCheckout): void {
  checkout.program('sort', `if ${isGerman}; then set -- --reverse "$@"; fi; LC_ALL=C exec /usr/bin/sort "$@"`);
  for (const folder of ['image', 'src/inspector']) for (const name of ['a', 'B']) writeFileSync(join(checkout.root, folder, name), '');
}

test('another locale does not rebuild the page', async () => {
  using checkout = new FakeCheckout();
  withCollation(checkout);
  assert.match((await checkout.run(['demo'])).stderr, /installed the inspector's page/);
  assert.equal((await checkout.run(['demo'], { environment: german })).stderr, '');
});

test('another locale does not rebuild the node image', { skip }, async () => {
  using checkout = new FakeCheckout();
  withCollation(checkout);
  checkout.provideClusterTools();
  assert.match((await checkout.run(['image'])).stderr, /installed the node image/);
  assert.equal((await checkout.run(['image'], { environment: german })).stderr, '');
});

test("the command gets the user's locale, also after an installation", async () => {
  const node = 'echo "$LANG,$LANGUAGE,${LC_ALL-unset}"';
  for (const [environment, expected] of [
    [german, 'de_DE.UTF-8,de,unset\n'],
    [{ LC_ALL: 'C.UTF-8' }, ',,C.UTF-8\n'],
  ] as const) {
    using checkout = new FakeCheckout();
    checkout.offerNode(node);
    assert.equal((await checkout.run(['demo'], { environment })).stdout, expected);
  }
});
