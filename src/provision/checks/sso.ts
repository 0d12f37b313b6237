import { readOidcClient } from '../../adapters/oidc-settings.ts';
import type { LoginSettings } from '../../domain/settings/topics/logins.ts';
import { error, ok, warning, type Result } from './result.ts';

/** Checks the provider from this machine, and names the redirect URL to register there. */
export async function checkSso(settings: LoginSettings, jupyterUrl: string): Promise<Result | null> {
  const oidc = readOidcClient(settings);
  if (oidc === null) return null;
  const { describeFailure, discover } = await import('../../adapters/clients/oidc.ts');
  const redirect = `the redirect URL is ${new URL('login/callback', jupyterUrl).href}`;
  const provider = await discover(oidc).catch(describeFailure);
  if (typeof provider === 'string')
    return error(`${oidc.issuer}: ${provider}; ${redirect}`, 'Set oidc-issuer to the "issuer" of its discovery document.');
  const { response_types_supported: types = ['code'], code_challenge_methods_supported: methods = ['S256'] } = provider.serverMetadata();
  if (!types.includes('code') || !methods.includes('S256'))
    return error(`${oidc.issuer} offers no code flow with PKCE; ${redirect}`, 'Enable it, with the method S256.');
  if (oidc.allowed.editors.length + oidc.allowed.viewers.length === 0)
    return warning(`single sign-on admits no user; ${redirect}`, 'Set oidc-editors or oidc-viewers.');
  return ok(`${oidc.issuer} responds; ${redirect}`);
}
