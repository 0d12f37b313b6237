import { readOidcClient, type SsoSettings } from '../../adapters/oidc-settings.ts';
import { listedGroups } from '../../domain/logins/allow-list.ts';
import { isEntra, isGoogle } from '../../domain/logins/claims.ts';
import { error, ok, warning, type Result } from './result.ts';

/** Checks the provider from this machine, and names the redirect URL to register there. */
export async function checkSso(settings: SsoSettings, jupyterUrl: string): Promise<Result | null> {
  const oidc = readOidcClient(settings);
  if (oidc === null) return null;
  const { describeFailure, discover, UnreachableError } = await import('../../adapters/clients/oidc.ts');
  const redirect = `the redirect URL is ${new URL('login/callback', jupyterUrl).href}`;
  const provider = await discover(oidc).catch((cause: unknown) => cause as Error);
  if (provider instanceof Error)
    return error(
      `${oidc.issuer}: ${describeFailure(provider)}; ${redirect}`,
      provider instanceof UnreachableError
        ? "If your site has a proxy, name it in egress-proxy. Add a private CA to this host's trust store."
        : 'Set oidc-issuer to the "issuer" in the discovery document of your organization.',
    );
  const metadata = provider.serverMetadata();
  const { response_types_supported: types = ['code'], code_challenge_methods_supported: methods = ['S256'] } = metadata;
  if (!types.includes('code') || !methods.includes('S256'))
    return error(`${oidc.issuer} offers no code flow with PKCE; ${redirect}`, 'Enable it, with the method S256.');
  if (metadata.id_token_signing_alg_values_supported?.every((algorithm) => /^(HS|none)/.test(algorithm)))
    return error(`${oidc.issuer} does not sign with a public key; ${redirect}`, 'Select a signing key at the provider.');
  if (oidc.allowed.editors.length + oidc.allowed.viewers.length === 0)
    return warning(`single sign-on admits no user; ${redirect}`, 'Set oidc-editors or oidc-viewers.');
  const hasGroups = listedGroups(oidc.allowed).length > 0;
  // Authentik, whose issuers have this path, lists the claim but sends false.
  const lacksMark = isEntra(oidc.issuer) || oidc.issuer.includes('/application/o/');
  if (oidc.allowed.allowsUnverified === true ? !hasGroups : lacksMark)
    return warning(
      `users without a verified email cannot log in${lacksMark ? ', and this provider verifies none by default' : ''}; ${redirect}`,
      'Use group rules with oidc-allow-unverified, unless the provider sends email_verified or xms_edov as true.',
    );
  if (isGoogle(oidc.issuer) && hasGroups) return warning(`Google sends no groups; ${redirect}`, 'Use rules for addresses or domains.');
  return ok(`${oidc.issuer} responds; ${redirect}`);
}
