import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addToken, addUser, configure, recordSso, removeUser, setRole } from '../../../../src/domain/logins/changes.ts';
import { applyRecheck, grantOf, judgeRound, recheckByAge } from '../../../../src/domain/logins/recheck.ts';
import {
  demotedUsers,
  findAccount,
  noLogins,
  roleOf,
  type Account,
  type Logins,
  type PersonalToken,
} from '../../../../src/domain/logins/state.ts';

const allowed = { editors: ['group:staff'], viewers: [] };
const oidc = { issuer: 'https://sso.example.org', clientId: 'id', clientSecret: 'secret', allowed, recheckMs: 400 };
const config = { baseUrl: '/', operatorDigest: 'digest', oidc };
const profile = { email: 'ada@example.org', subject: 'ada', groups: ['staff'], grant: { refreshToken: 'first', signedOnMs: 0 } };
const signedOn = recordSso({ ...noLogins, config }, profile, 'stamp');
const adaIn = (logins: Logins): Account => findAccount(logins, profile.email) ?? assert.fail('no account');

test('a late result neither suspends a user who has signed on again, nor revives a removed one', () => {
  const again = recordSso(signedOn, { ...profile, grant: { refreshToken: 'second', signedOnMs: 1 } }, 'new');
  for (const logins of [again, removeUser(signedOn, profile.email)])
    for (const result of [{ refusal: 'disabled' }, { profile }])
      assert.equal(applyRecheck(logins, adaIn(signedOn), result, 'new', 2), logins);
});

test('the last check within the limit suspends a user without a refresh token', () => {
  assert.deepEqual(
    [299, 300].map((nowMs) => 'refusal' in recheckByAge(adaIn(signedOn), 400, nowMs)),
    [false, true],
  );
});

test('for a sign-on without a grant, the limit starts with the first check', () => {
  const old = recordSso(signedOn, { ...profile, grant: undefined }, 'new');
  const checked = applyRecheck(old, adaIn(old), recheckByAge(adaIn(old), 400, 9_000), 'new', 9_000);
  assert.equal(roleOf(checked, adaIn(checked)), 'editor');
  assert.ok('refusal' in recheckByAge(adaIn(checked), 400, 9_300));
});

test('refresh tokens are dropped when the provider or the client changes', () => {
  const kept = [{}, { recheckMs: 800 }, { issuer: 'https://other.example.org' }, { clientId: 'other' }, { clientSecret: 'new' }].map(
    (change) => adaIn(configure(signedOn, { ...config, oidc: { ...oidc, ...change } }, 'new')).sso?.grant?.refreshToken,
  );
  assert.deepEqual(kept, ['first', 'first', undefined, undefined, 'first']);
});

test("leaving a group also ends the account of the person's former email", () => {
  const renamed = recordSso(signedOn, { ...profile, email: 'new@example.org', groups: [] }, 'new');
  assert.equal(roleOf(renamed, adaIn(renamed)), null);
});

test('a user whom 0.5.0 removed returns as local only if they never signed on', () => {
  const user = { name: profile.email, role: 'editor', invitation: null } as const;
  const isLocal = (subject: string | null) =>
    adaIn(addUser({ ...noLogins, config, removed: [{ name: user.name, subject }] }, user, 'new')).isLocal;
  assert.deepEqual([isLocal('ada'), isLocal(null)], [false, true]);
});

test('a removed person stays under the rules with either of two emails', () => {
  const removed = removeUser(recordSso(signedOn, { ...profile, email: 'new@example.org' }, 'new'), 'new@example.org');
  const added = addUser(removed, { name: profile.email, role: 'editor', invitation: null }, 'new');
  assert.deepEqual([adaIn(added).isLocal, added.removed], [false, []]);
});

test('while the provider rejects the client, a user who cannot sign on again is not suspended for that', () => {
  const account = adaIn(recordSso(signedOn, { ...profile, grant: { refreshToken: null, signedOnMs: 0 } }, 'new'));
  const rejected = { account: adaIn(signedOn), failure: 'invalid_client', isClientRejected: true };
  assert.equal(judgeRound([{ account }, rejected], 400, 9_000)[0]?.refusal, undefined);
  assert.match(judgeRound([{ account }, rejected, { account: adaIn(signedOn), profile }], 400, 9_000)[0]?.refusal ?? '', /too old/);
});

test('the account of a former email keeps no more access than the new email has', () => {
  const byDomain = { editors: ['@example.org'], viewers: ['@guests.example.org'] };
  const before = removeUser({ ...signedOn, config: { ...config, oidc: { ...oidc, allowed: byDomain } } }, 'blocked@example.org');
  for (const [email, proof, role] of [
    ['ada@example.net', undefined, null],
    ['ada@example.net', 'none', null],
    ['ada@guests.example.org', undefined, null],
    ['blocked@example.org', undefined, null],
    ['lovelace@example.org', 'address', null],
    ['lovelace@example.org', undefined, 'editor'],
    // The provider has stopped sending the mark, or the email.
    ['ada@example.org', 'none', 'editor'],
    ['ada', 'none', 'editor'],
  ] as const) {
    const after = recordSso(before, { ...profile, email, proof }, 'new');
    assert.deepEqual([roleOf(after, adaIn(after)), adaIn(after).stamp], [role, role === null ? 'new' : 'stamp'], `${email} ${proof}`);
    assert.deepEqual(adaIn(recordSso(after, { ...profile, email, proof }, 'newer')), adaIn(after), 'a further attempt changes nothing');
    const returned = recordSso(after, profile, 'newer');
    assert.equal(roleOf(returned, adaIn(returned)), 'editor');
  }
});

test('a login with an email that no rule admits ends the tokens for good, also those that a check has paused', () => {
  const byDomain = { ...signedOn, config: { ...config, oidc: { ...oidc, allowed: { editors: ['@example.org'], viewers: [] } } } };
  const before = addToken(byDomain, profile.email, { name: 'script', expiresMs: 9_000 } as PersonalToken, 0);
  const renamed = { ...profile, email: 'ada@example.net' };
  const paused = applyRecheck(before, adaIn(before), { profile: renamed }, 'paused', 1);
  const tokensAfterReturn = (logins: Logins): number => adaIn(recordSso(logins, profile, 'returned')).tokens.length;
  assert.deepEqual([paused, recordSso(before, renamed, 'new'), recordSso(paused, renamed, 'new')].map(tokensAfterReturn), [1, 0, 0]);
});

test('a user is demoted by a sign-on, a recheck or a new allow-list, but not by a suspension or by an operator', () => {
  const withAllowed = (editors: string[], viewers: string[]): Logins => ({
    ...signedOn,
    config: { ...config, oidc: { ...oidc, allowed: { editors, viewers } } },
  });
  const left = { ...profile, groups: [] };
  const added = { name: profile.email, role: 'editor', invitation: null } as const;
  for (const logins of [
    recordSso(signedOn, left, 'new'),
    applyRecheck(signedOn, adaIn(signedOn), { profile: left }, 'new', 2),
    withAllowed([], ['group:staff']),
    applyRecheck(withAllowed([], []), adaIn(signedOn), { refusal: 'disabled' }, 'new', 2),
  ])
    assert.deepEqual(demotedUsers(logins), [profile.email]);
  for (const logins of [
    signedOn,
    applyRecheck(signedOn, adaIn(signedOn), { refusal: 'the refresh token has expired' }, 'new', 2),
    setRole(signedOn, profile.email, 'viewer'),
    addUser(removeUser(signedOn, profile.email), added, 'new'),
    addUser(withAllowed([], []), { ...added, isLocal: true }, 'new'),
    configure(signedOn, { ...config, oidc: null }, 'new'),
  ])
    assert.deepEqual(demotedUsers(logins), []);
});

test('refresh tokens leave room for accounts', () => {
  const crowded = recordSso(signedOn, { ...profile, grant: { refreshToken: 'x'.repeat(400_000), signedOnMs: 0 } }, 'new');
  const bob = { ...profile, email: 'bob@example.org', subject: 'bob' };
  assert.deepEqual(
    [grantOf(signedOn, bob, 'new', 1), grantOf(crowded, profile, 'new', 1), grantOf(crowded, bob, 'new', 1)].map(
      (each) => each.refreshToken,
    ),
    ['new', 'new', null],
  );
});
