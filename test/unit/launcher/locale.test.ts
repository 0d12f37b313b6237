/** The launcher decides the same in every locale. The fake programs translate by the variables that glibc reads. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeCheckout } from './fake-checkout.ts';

const german = { LANG: 'de_DE.UTF-8', LANGUAGE: 'de' };
const isGerman = '[[ ${LC_ALL:-$LANG} == de_* ]]';

test('a local failure is recognized in a German locale', async () => {
  using checkout = new FakeCheckout();
  checkout.program('npm', `if ${isGerman}; then echo "Kein Speicherplatz mehr verfügbar"; else echo "No space left on device"; fi; exit 1`);
  assert.match((await checkout.run(['demo'], { environment: german })).stderr, /the disk is full/);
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
