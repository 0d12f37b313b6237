/** Interprets the claims of an OpenID Connect provider, including those that are specific to Google, Entra ID and Keycloak. */
import { allowedRole, listedGroups } from './allow-list.ts';
import type { SsoProfile } from './changes.ts';
import { canonicalName, defaultGroupsClaim, type OidcClient } from './state.ts';

/** The content of an ID token, or a response of the userinfo endpoint. */
export type Claims = Readonly<Record<string, unknown>>;

export const isGoogle = (issuer: string): boolean => new URL(issuer).hostname === 'accounts.google.com';

export const isEntra = (issuer: string): boolean =>
  /(^|\.)(microsoftonline\.(com|us|cn)|(sts|login)\.windows\.net)$/.test(new URL(issuer).hostname);

/** Tests for an issuer of Entra ID at which any person can have an account or define roles. The id is the tenant of personal accounts. */
export const isMultiTenant = (issuer: string): boolean =>
  isEntra(issuer) && /\/(common|organizations|consumers|\{tenantid\}|9188040d-6c67-4c5b-b112-36a304b66dad)(\/|$)/i.test(issuer);

/**
 * Whether the provider has verified the email. Some providers send the mark as text. Entra ID has only `xms_edov`, which says that the
 * domain's owner is verified.
 */
const isVerified = (claims: Claims): boolean =>
  'email_verified' in claims ? String(claims['email_verified']) === 'true' : /^(true|1)$/i.test(String(claims['xms_edov']));

const nameOf = (value: unknown): string | null => (typeof value === 'string' ? canonicalName(value) : null);

/** Reads the groups claim. A name with dots is a path, such as `realm_access.roles`, unless a claim has exactly that name. */
function groupsIn(claims: Claims, { groupsClaim = defaultGroupsClaim }: OidcClient): unknown {
  return claims[groupsClaim] ?? groupsClaim.split('.').reduce<unknown>((value, key) => (value as Claims | undefined)?.[key], claims);
}

/** Returns what the claims prove; `null` if they have no usable name. The ID token is the first source. */
export function personOf(oidc: OidcClient, sources: readonly Claims[]): Omit<SsoProfile, 'subject'> | null {
  const sent = sources.flatMap((claims) => groupsIn(claims, oidc)).filter((group) => typeof group === 'string');
  // Keycloak sends paths. Only the first slash is optional, so that a subgroup never passes for a top-level group of its name.
  const groups = sent.flatMap((group) => (group.startsWith('/') ? [group, group.slice(1)] : group));
  // The email and its mark must come from the same source.
  const email = nameOf(sources.find(isVerified)?.['email']);
  if (email?.includes('@') === true) {
    // A private Google account can have any address at which its owner could once read mail.
    const domain = nameOf(sources[0]?.['hd']) ?? 'gmail.com';
    return { email, groups, proof: isGoogle(oidc.issuer) && !email.endsWith(`@${domain}`) ? 'address' : undefined };
  }
  const [name] = ['email', 'preferred_username'].flatMap((claim) => sources.flatMap((claims) => nameOf(claims[claim]) ?? []));
  return name === undefined ? null : { email: name, groups, proof: 'none' };
}

/** Decides whether to ask the userinfo endpoint. It is `required` if the claims that the ID token lacks could change the role. */
export function userinfoNeed(oidc: OidcClient, idToken: Claims): 'none' | 'optional' | 'required' {
  // Entra ID's endpoint is on another host, and has neither groups nor a mark.
  if (isEntra(oidc.issuer)) return 'none';
  const person = personOf(oidc, [idToken]);
  if (person === null || !('email' in idToken)) return 'required';
  const unknownGroups = groupsIn(idToken, oidc) === undefined ? listedGroups(oidc.allowed) : [];
  const lacksMark = person.proof === 'none' && !('email_verified' in idToken);
  if (unknownGroups.length === 0 && !lacksMark) return 'none';
  const atBest = { groups: [...person.groups, ...unknownGroups], proof: lacksMark ? undefined : person.proof };
  return allowedRole(oidc.allowed, person.email, atBest) === allowedRole(oidc.allowed, person.email, person) ? 'optional' : 'required';
}

/** Describes the claims for the log. Only those that decide about access have their values shown, because any other could hold a token. */
export function describeClaims(oidc: OidcClient, sources: readonly Claims[]): string {
  const { email, email_verified, xms_edov, hd, preferred_username, ...rest }: Claims = Object.assign({}, ...sources.toReversed());
  const { groupsClaim = defaultGroupsClaim } = oidc;
  const valid = (name: unknown): unknown => (name === undefined || nameOf(name) !== null ? name : '(not a valid name)');
  const names = { email: valid(email), preferred_username: valid(preferred_username) };
  const shown = { ...names, email_verified, xms_edov, hd, [groupsClaim]: groupsIn(rest, oidc) ?? null };
  const others = Object.keys(rest).filter((claim) => claim !== groupsClaim);
  const overage = '_claim_names' in rest || 'hasgroups' in rest ? '; the provider left out the groups, because there are too many' : '';
  return `claims: ${JSON.stringify(shown).slice(0, 1_000)}; other claims: ${others.toSorted().join(', ').slice(0, 500)}${overage}`;
}
