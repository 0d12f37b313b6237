import { UsageError } from '../../errors.ts';
import { isRule } from '../../logins/allow-list.ts';
import { defaultRecheck } from '../../logins/state.ts';
import { setting, topic } from '../spec.ts';
import { anyText, duration, listOf, matching, onOff, path } from '../values.ts';

const commands = ['up', 'run'] as const;
const effect = ['daemon'] as const;
/** Plain HTTP is safe only on loopback. With the URL of the discovery document, openid-client would not check the issuer. */
const issuerUrl = matching(
  /^(https:\/\/[^\s/?#@]+|http:\/\/(localhost|127\.0\.0\.1)(:\d+)?)(\/[^\s?#]*)?$/,
  (text) => URL.canParse(text) && !text.includes('/.well-known/'),
);
const rules = { ...listOf(isRule), placeholder: 'RULES', allowed: 'EMAIL, @DOMAIN or group:NAME' };
/** RFC 6749, section 3.3. */
const scopes = listOf((text) => /^[!#-[\]-~]+$/.test(text));
const requiredKeys = new Set(['logins', 'oidcIssuer', 'oidcClientId', 'oidcSecretFile']);

export const loginSettings = topic('Logins:', [
  setting('logins', onOff, {
    help: 'users log in, instead of sharing the token',
    commands: [...commands, 'gateway'],
    effect: ['gateway', 'daemon'],
  }),
  setting('oidcIssuer', issuerUrl, { help: 'OpenID Connect issuer', placeholder: 'URL', allowed: 'an HTTPS URL', commands, effect }),
  setting('oidcClientId', anyText, { help: 'client id at that provider', commands, effect }),
  setting('oidcSecretFile', path(), { help: 'its client secret (mode 0600)', commands, effect }),
  setting('oidcEditors', rules, { help: 'who signs on as an editor', commands, effect }),
  setting('oidcViewers', rules, { help: 'who signs on as a viewer', commands, effect }),
  setting('oidcGroupsClaim', anyText, { help: 'the claim for group rules, if not groups', placeholder: 'CLAIM', commands, effect }),
  setting('oidcScopes', scopes, { help: 'scopes to request besides openid and email', placeholder: 'SCOPES', commands, effect }),
  setting('oidcAllowUnverified', onOff, { help: 'group rules also admit users without a verified email', commands, effect }),
  setting('oidcRecheck', duration(60_000, 30 * 86_400_000), {
    help: `a user whom the provider disables loses access within this time, if not ${defaultRecheck}`,
    allowed: 'a duration from 1m to 30d',
    commands,
    effect,
  }),
]);

export type LoginSettings = { readonly [S in (typeof loginSettings)[number] as S['key']]?: S['fallback'] };

export const withoutLogins: LoginSettings = Object.fromEntries(loginSettings.map(({ key }) => [key, undefined]));

/**
 * Checks that single sign-on has all of its required settings.
 * @throws {UsageError} if single sign-on is configured only in part
 */
export function requireCompleteSso(settings: LoginSettings): void {
  if (settings.logins === false || !loginSettings.some(({ key }) => key !== 'logins' && settings[key] !== undefined)) return;
  const missing = loginSettings.filter(({ key }) => requiredKeys.has(key) && settings[key] === undefined).map(({ flag }) => flag);
  if (missing.length > 0)
    throw new UsageError(`single sign-on also needs ${missing.join(', ')}`, { next: 'Set them, or remove the oidc settings.' });
}
