/** The authorization code flow with PKCE (OpenID Connect Core 1.0, section 3.1), through openid-client. */
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import * as client from 'openid-client';
import { listedGroups } from '../../domain/logins/allow-list.ts';
import type { OidcClient } from '../../domain/logins/state.ts';

export type Provider = client.Configuration;

/** The secrets of one login, which only the browser that started it holds. */
export interface Flow {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
}

export interface Claims {
  readonly subject: string;
  /** `null` unless the provider has verified it. */
  readonly email: string | null;
  readonly groups: readonly string[];
}

const timeoutSeconds = 10;

// A company's provider often has a certificate from a CA that only the host's store contains.
setDefaultCACertificates([...getCACertificates('default'), ...getCACertificates('system')]);

/** @throws {Error} if the provider does not respond, or names another issuer */
export function discover({ issuer, clientId, clientSecret }: OidcClient): Promise<Provider> {
  const authenticate: client.ClientAuth = (server, metadata, body, headers) => {
    if (server.token_endpoint_auth_methods_supported?.includes('client_secret_basic') === false)
      return client.ClientSecretPost(clientSecret)(server, metadata, body, headers);
    // ClientSecretBasic also encodes `-`, `_` and `.`, which not every provider decodes.
    headers.set('authorization', `Basic ${btoa(`${encodeURIComponent(clientId)}:${encodeURIComponent(clientSecret)}`)}`);
  };
  // The setting allows plain HTTP only on loopback.
  const execute = [client.enableNonRepudiationChecks, ...(issuer.startsWith('http:') ? [client.allowInsecureRequests] : [])];
  return client.discovery(new URL(issuer), clientId, undefined, authenticate, { execute, timeout: timeoutSeconds });
}

export async function beginLogin(provider: Provider, { allowed }: OidcClient, redirectUrl: string): Promise<{ url: string; flow: Flow }> {
  const flow = { state: client.randomState(), nonce: client.randomNonce(), verifier: client.randomPKCECodeVerifier() };
  const needsGroups = listedGroups(allowed).length > 0;
  // Providers send groups under either scope, and may reject a scope that they do not know.
  const further = ['profile', 'groups'].filter((scope) => needsGroups && provider.serverMetadata().scopes_supported?.includes(scope));
  const url = client.buildAuthorizationUrl(provider, {
    redirect_uri: redirectUrl,
    scope: ['openid', 'email', ...further].join(' '),
    state: flow.state,
    nonce: flow.nonce,
    code_challenge: await client.calculatePKCECodeChallenge(flow.verifier),
    code_challenge_method: 'S256',
  });
  return { url: url.href, flow };
}

/** @throws {Error} unless the code yields an ID token with a valid signature, issuer, audience, expiry and nonce */
export async function finishLogin(provider: Provider, callbackUrl: URL, { state, nonce, verifier }: Flow): Promise<Claims> {
  const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier, idTokenExpected: true };
  const tokens = await client.authorizationCodeGrant(provider, callbackUrl, checks);
  const idToken = tokens.claims() as client.IDToken;
  const isComplete = ['email', 'email_verified', 'groups'].every((claim) => claim in idToken);
  const canAsk = !isComplete && provider.serverMetadata().userinfo_endpoint !== undefined;
  const sources = [idToken, ...(canAsk ? [await client.fetchUserInfo(provider, tokens.access_token, idToken.sub)] : [])];
  // The email and its mark must come from the same source. Some providers send the mark as text.
  const email = sources.find((source) => source['email_verified'] === true || source['email_verified'] === 'true')?.['email'];
  const groups = sources.flatMap((source) => source['groups']).filter((group) => typeof group === 'string');
  return { subject: `${idToken.iss} ${idToken.sub}`, email: typeof email === 'string' ? email : null, groups };
}

/** The message of an error of this module, with the detail that openid-client leaves to its cause. */
export function describeFailure(error: unknown): string {
  const { message, error: code, cause } = error as Error & { readonly error?: unknown };
  const detail = typeof code === 'string' ? code : cause instanceof Error ? cause.message : '';
  return `${message}${detail === '' ? '' : `: ${detail}`}`.replaceAll(/[^ -~]/g, '?').slice(0, 200);
}
