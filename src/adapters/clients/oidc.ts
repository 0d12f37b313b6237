/** The authorization code flow with PKCE (OpenID Connect Core 1.0, section 3.1), through openid-client. */
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import * as client from 'openid-client';
import { ProxyAgent, fetch, type RequestInit } from 'undici';
import { isListed } from '../../domain/egress/rules.ts';
import { listedGroups } from '../../domain/logins/allow-list.ts';
import type { SsoProfile } from '../../domain/logins/changes.ts';
import { describeClaims, isEntra, isGoogle, isMultiTenant, personOf, userinfoNeed, type Claims } from '../../domain/logins/claims.ts';
import type { Recheck } from '../../domain/logins/recheck.ts';
import type { OidcClient } from '../../domain/logins/state.ts';
import { digestOf } from '../../protocols/sealed-json.ts';

export type Provider = client.Configuration;

/** The secrets of one login, which only the browser that started it holds. */
export interface Flow {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
}

interface SignOn {
  /** `null` if the claims have no usable name. */
  readonly profile: SsoProfile | null;
  /** For the log. */
  readonly claims: string;
  readonly refreshToken: string | null;
}

type Tokens = client.TokenEndpointResponse & client.TokenEndpointResponseHelpers;

/** No route leads to the provider, so its settings are not to blame. */
export class UnreachableError extends Error {}

const clientErrors = new Set(['invalid_client', 'unauthorized_client']);
/** These errors concern the provider or Regent's registration there, and say nothing about a user. */
const impersonalErrors = new Set([...clientErrors, 'unsupported_grant_type', 'server_error', 'temporarily_unavailable']);
/** Status 401 means that the client failed to authenticate (RFC 6749, 5.2), but some providers also send it with these errors. */
const grantErrors = new Set(['invalid_grant', 'token_inactive']);
const timeoutSeconds = 10;

// A company's provider often has a certificate from a CA that only the host's store contains.
setDefaultCACertificates([...getCACertificates('default'), ...getCACertificates('system')]);

/**
 * Fetches the provider's metadata. If the site's proxy fails, it tries without, because a proxy often does not serve internal hosts.
 *
 * @throws {Error} if the provider is unreachable, names another issuer, or serves many tenants
 */
export async function discover(oidc: OidcClient): Promise<Provider> {
  const { issuer, proxy } = oidc;
  requireOneTenant(issuer);
  const failures: string[] = [];
  let badResponse: Error | undefined;
  for (const route of proxy === undefined || !usesProxy(issuer, proxy.bypass) ? [undefined] : [proxy, undefined]) {
    try {
      const provider = await fetchMetadata(oidc, route === undefined ? {} : { [client.customFetch]: proxiedFetch(route) });
      requireOneTenant(provider.serverMetadata().issuer);
      return provider;
    } catch (error) {
      if (!(error instanceof TypeError) && (error as client.ClientError).code !== 'OAUTH_TIMEOUT') badResponse = error as Error;
      failures.push(`${route === undefined ? 'directly' : 'through egress-proxy'} (${describeFailure(error)})`);
    }
  }
  throw badResponse ?? new UnreachableError(`cannot reach the provider ${failures.join(' or ')}`);
}

function requireOneTenant(issuer: string): void {
  if (isMultiTenant(issuer)) throw new Error('this issuer serves other organizations too; use the URL with the id of your own tenant');
}

function usesProxy(url: string, bypass: readonly string[]): boolean {
  const { protocol, hostname, port } = new URL(url);
  return protocol === 'https:' && !isListed({ host: hostname, port: Number(port || 443) }, bypass);
}

function proxiedFetch({ url: proxyUrl, bypass }: NonNullable<OidcClient['proxy']>): client.CustomFetch {
  const dispatcher = new ProxyAgent(proxyUrl);
  return (url, options) => fetch(url, { ...(options as RequestInit), ...(usesProxy(url, bypass) && { dispatcher }) }) as Promise<never>;
}

function fetchMetadata({ issuer, clientId, clientSecret }: OidcClient, options: client.DiscoveryRequestOptions): Promise<Provider> {
  const authenticate: client.ClientAuth = (server, metadata, body, headers) => {
    if (server.token_endpoint_auth_methods_supported?.includes('client_secret_basic') === false)
      return client.ClientSecretPost(clientSecret)(server, metadata, body, headers);
    // ClientSecretBasic also encodes `-`, `_` and `.`, which not every provider decodes.
    headers.set('authorization', `Basic ${btoa(`${encodeURIComponent(clientId)}:${encodeURIComponent(clientSecret)}`)}`);
  };
  // The setting allows plain HTTP only on loopback.
  const execute = issuer.startsWith('http:') ? [client.allowInsecureRequests] : [];
  return client.discovery(new URL(issuer), clientId, undefined, authenticate, { ...options, execute, timeout: timeoutSeconds });
}

function scopeParameters(provider: Provider, { issuer, allowed, scopes }: OidcClient, isOffline: boolean): Record<string, string> {
  // A provider may reject a scope that it does not know.
  const supported = (...all: readonly string[]): string[] =>
    all.filter((each) => provider.serverMetadata().scopes_supported?.includes(each));
  const further = scopes ?? (listedGroups(allowed).length > 0 ? supported('profile', 'groups') : []);
  const all = new Set(['openid', 'email', ...further, ...(isOffline ? supported('offline_access') : [])]);
  const scope = [...all].join(' ');
  if (isOffline && isGoogle(issuer)) return { scope, access_type: 'offline', prompt: 'consent' };
  // Section 11 requires this prompt. Entra ID needs none, and would refuse the users who may not consent.
  return all.has('offline_access') && !isEntra(issuer) ? { scope, prompt: 'consent' } : { scope };
}

/** @param isOffline whether to ask for a refresh token that outlasts the user's session at the provider */
export async function beginLogin(
  provider: Provider,
  oidc: OidcClient,
  redirectUrl: string,
  isOffline: boolean,
): Promise<{ url: string; flow: Flow }> {
  const flow = { state: client.randomState(), nonce: client.randomNonce(), verifier: client.randomPKCECodeVerifier() };
  const url = client.buildAuthorizationUrl(provider, {
    ...scopeParameters(provider, oidc, isOffline),
    redirect_uri: redirectUrl,
    state: flow.state,
    nonce: flow.nonce,
    code_challenge: await client.calculatePKCECodeChallenge(flow.verifier),
    code_challenge_method: 'S256',
  });
  return { url: url.href, flow };
}

/** Whether a login may have failed only because the client or the user may not have offline access. The second code is Keycloak's. */
export const mayRefuseOfflineAccess = (error: unknown): boolean =>
  ['invalid_scope', 'not_allowed'].includes((error as Failure).error ?? '');

/**
 * Exchanges the callback's authorization code for tokens, and returns the sign-on.
 * @throws {Error} unless the code yields an ID token with a valid signature, issuer, audience, expiry and nonce
 */
export async function finishLogin(
  provider: Provider,
  oidc: OidcClient,
  callbackUrl: URL,
  { state, nonce, verifier }: Flow,
): Promise<SignOn> {
  client.enableNonRepudiationChecks(provider);
  const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier, idTokenExpected: true };
  return readTokens(provider, oidc, await client.authorizationCodeGrant(provider, callbackUrl, checks));
}

async function readTokens(provider: Provider, oidc: OidcClient, tokens: Tokens): Promise<SignOn> {
  const idToken = tokens.claims() as client.IDToken;
  const sources: Claims[] = [idToken];
  const need = provider.serverMetadata().userinfo_endpoint === undefined ? 'none' : userinfoNeed(oidc, idToken);
  try {
    if (need !== 'none') sources.push(await client.fetchUserInfo(provider, tokens.access_token, idToken.sub));
  } catch (error) {
    // Any other response may be a firewall's.
    const status = error instanceof client.WWWAuthenticateChallengeError ? error.status : 0;
    if (need === 'required') throw Object.assign(new Error(`userinfo: ${describeFailure(error, [tokens.access_token])}`), { status });
  }
  const person = personOf(oidc, sources);
  return {
    profile: person && { ...person, subject: digestOf(`${idToken.iss} ${idToken.sub}`) },
    claims: printable(describeClaims(oidc, sources)),
    refreshToken: tokens.refresh_token ?? null,
  };
}

/**
 * Asks the provider whether it still confirms a user (section 12). Never rejects. TLS authenticates the response (3.1.3.7), because a
 * failure to fetch the signing keys would lose a refresh token that the provider has just replaced.
 */
export async function recheckUser(provider: Provider, oidc: OidcClient, refreshToken: string): Promise<Recheck> {
  let tokens: Tokens | undefined;
  try {
    tokens = await client.refreshTokenGrant(provider, refreshToken);
    const profile = tokens.id_token === undefined ? null : (await readTokens(provider, oidc, tokens)).profile;
    return { refreshToken: tokens.refresh_token, profile };
  } catch (error) {
    const reason = describeFailure(error, [refreshToken, oidc.clientSecret]);
    const status = statusOf(error);
    const code = error instanceof client.ResponseBodyError ? error.error : '';
    const mayConcernUser = tokens !== undefined || (code !== '' && !impersonalErrors.has(code));
    if (tokens === undefined && (clientErrors.has(code) || (status === 401 && !grantErrors.has(code)))) {
      const isClientRejected = code === 'invalid_client' || !(await acceptsClient(provider));
      if (isClientRejected || !mayConcernUser || isWrongSecretAtAuth0(error as Failure))
        return { failure: reason, isClientRejected, isAmbiguous: mayConcernUser };
    }
    return mayConcernUser && [400, 401, 403].includes(status)
      ? { refusal: reason }
      : { refreshToken: tokens?.refresh_token, failure: reason, isAmbiguous: status === 500 };
  }
}

/** Asks with a token of no user. A provider that blames the token has authenticated the client. */
const acceptsClient = (provider: Provider): Promise<boolean> =>
  client.refreshTokenGrant(provider, client.randomState()).then(
    () => true,
    (error: unknown) => error instanceof client.ResponseBodyError && grantErrors.has(error.error),
  );

/** Auth0 does not document whether it checks the secret before the token, so `acceptsClient` cannot overrule this answer. */
const isWrongSecretAtAuth0 = (sent: Failure): boolean => sent.error === 'access_denied' && sent.error_description === 'Unauthorized';

/** The fields in which openid-client and fetch report details. The cause may be an error, a response or a list of challenges. */
interface Failure {
  readonly status?: number;
  readonly error?: string;
  readonly error_description?: string;
  readonly cause?: Failure;
}

const statusOf = (error: unknown): number => (error as Failure).status ?? (error as Failure).cause?.status ?? 0;

const printable = (text: string): string => text.replaceAll(/[\p{C}\p{Zl}\p{Zp}]+/gu, ' ');

/** Describes an error of this module with its causes and the provider's own words, which may quote a token or one of the `secrets`. */
export function describeFailure(error: unknown, secrets: readonly string[] = []): string {
  const parts: (string | undefined)[] = [];
  for (let each = error; each instanceof Error; each = each.cause) parts.push(each.message || (each as NodeJS.ErrnoException).code);
  const sent = (error instanceof client.WWWAuthenticateChallengeError ? (error.cause[0]?.parameters ?? {}) : error) as Failure;
  const status = (error as Failure).cause?.status;
  const text = [...parts, status && `status ${status}`, sent.error, sent.error_description].filter(Boolean).join(': ');
  const masked = secrets.filter(Boolean).reduce((rest, secret) => rest.replaceAll(secret, '[redacted]'), text);
  return printable(masked.replaceAll(/eyJ[\w.-]+|[\w+=-]{40,}/g, '[redacted]')).slice(0, 600);
}
