/** The stored accounts, and the rules that decide who gets which role. Gateways and the daemon share them. */
import { allowedRole, type AllowList, type Membership } from './allow-list.ts';

export const roles = ['viewer', 'editor'] as const;
export type Role = (typeof roles)[number];

export interface PersonalToken {
  readonly name: string;
  readonly digest: string;
  /** An upper bound: the owner's role applies if it is lower. */
  readonly role: Role;
  readonly expiresMs: number;
}

/** Lets the daemon ask the provider about a user again. */
export interface Grant {
  /** `null` if the provider has issued none. */
  readonly refreshToken: string | null;
  readonly signedOnMs: number;
  /** Since when the provider has failed for this user, while it confirmed others. */
  readonly failingSinceMs?: number | undefined;
}

/** What the provider last reported. Only the groups that the allow-list names are kept. */
interface SsoLink extends Membership {
  readonly subject: string;
  /** Absent after a suspension, a change of the client, or a sign-on that did not store it. */
  readonly grant?: Grant | undefined;
  /** The provider no longer confirms the user, who has no access until the next single sign-on. */
  readonly isSuspended?: true;
}

export interface Account {
  /** A result of `canonicalName`. */
  readonly name: string;
  /** The role that an operator gave; `null` if the allow-list decides. */
  readonly role: Role | null;
  /** Whether an operator added it. Any other account works only while the allow-list admits it. */
  readonly isLocal: boolean;
  /** Every session contains it, so a new stamp ends them all. */
  readonly stamp: string;
  readonly passwordHash: string | null;
  readonly invitation: { readonly digest: string; readonly expiresMs: number } | null;
  readonly sso: SsoLink | null;
  /** A removed user of the provider was added again, and has not signed on since. Such an account has no credentials. */
  readonly isPending?: true | undefined;
  readonly tokens: readonly PersonalToken[];
  /** The unexpired sessions that have logged out. */
  readonly loggedOut: readonly Pick<Session, 'id' | 'expiresMs'>[];
}

export interface OidcClient {
  readonly issuer: string;
  readonly clientId: string;
  readonly clientSecret: string;
  readonly allowed: AllowList;
  readonly groupsClaim?: string | undefined;
  readonly scopes?: readonly string[] | undefined;
  readonly recheckMs: number;
  /** The site's HTTP proxy, and the hosts that are reached without it. */
  readonly proxy?: { readonly url: string; readonly bypass: readonly string[] } | undefined;
}

/** The active daemon publishes this, so that all gateways agree on it. */
export interface LoginConfig {
  readonly baseUrl: string;
  /** The digest of the token that Regent's own commands use. It changes whenever Jupyter's token does. */
  readonly operatorDigest: string;
  readonly oidc: OidcClient | null;
}

export interface Logins {
  readonly format: number;
  /** `null` while logins are off. */
  readonly config: LoginConfig | null;
  readonly accounts: readonly Account[];
  /** Without this list, the allow-list would admit a removed user again. */
  readonly removed: readonly { readonly name: string; readonly subject: string | null; readonly isLocal?: boolean }[];
}

/** The content of a session cookie. No server stores it, so every gateway accepts it, also without the infra etcd. */
export interface Session {
  readonly id: string;
  readonly name: string;
  readonly stamp: string;
  readonly expiresMs: number;
}

export type Credential = { readonly session: Session } | { readonly tokenDigest: string };

export interface Identity {
  readonly name: string;
  readonly role: Role;
  readonly via: 'session' | 'token';
}

export const defaultGroupsClaim = 'groups';
export const defaultRecheck = '1d';

export const noLogins: Logins = { format: 1, config: null, accounts: [], removed: [] };

/**
 * A name or an email in lower case; `null` if it has other characters. The result is safe in a header and as a file name. The test comes
 * first, because some other letters, such as the Kelvin sign, become ASCII in lower case.
 */
export function canonicalName(text: string): string | null {
  return text.length <= 128 && /^\w[\w.+'-]*(@[A-Za-z0-9.-]+)?$/.test(text) ? text.toLowerCase() : null;
}

export const findAccount = ({ accounts }: Logins, name: string | null): Account | undefined => accounts.find((each) => each.name === name);

/** Returns an account's effective role; `null` if it has no access. */
export function roleOf({ config }: Logins, { name, role, isLocal, sso }: Account): Role | null {
  if (isLocal) return role;
  if (config?.oidc == null || sso?.isSuspended === true) return null;
  const allowed = allowedRole(config.oidc.allowed, name, sso ?? { groups: [] });
  return allowed === null ? null : (role ?? allowed);
}

/**
 * Returns the users of the provider whom the allow-list does not make editors. A suspension does not count, because an expired refresh
 * token causes one too. Neither does a change by an operator, whose command has paused the user's jobs.
 */
export function demotedUsers(logins: Logins): readonly string[] {
  if (logins.config?.oidc == null) return [];
  return logins.accounts.flatMap((account) => {
    if (account.sso === null || account.isPending === true || account.role === 'viewer') return [];
    const { isSuspended: _isSuspended, ...sso } = account.sso;
    return roleOf(logins, { ...account, sso }) === 'editor' ? [] : account.name;
  });
}

/** Decides who presents a credential; `null` if it is not valid now. */
export function identify(logins: Logins, credential: Credential, nowMs: number): Identity | null {
  if (logins.config === null) return null;
  if ('session' in credential) {
    const { id, name, stamp, expiresMs } = credential.session;
    const account = findAccount(logins, name);
    const isValid = account?.stamp === stamp && nowMs < expiresMs && !account.loggedOut.some((ended) => ended.id === id);
    const role = isValid ? roleOf(logins, account) : null;
    return role === null ? null : { name, role, via: 'session' };
  }
  // No account can have this name.
  if (credential.tokenDigest === logins.config.operatorDigest) return { name: '(operator)', role: 'editor', via: 'token' };
  for (const account of logins.accounts) {
    const token = account.tokens.find(({ digest, expiresMs }) => digest === credential.tokenDigest && nowMs < expiresMs);
    const role = token === undefined ? null : roleOf(logins, account);
    if (token !== undefined && role !== null) return { name: account.name, role: role === 'editor' ? token.role : role, via: 'token' };
  }
  return null;
}

export function findInvited({ accounts }: Logins, digest: string, nowMs: number): Account | undefined {
  return accounts.find(({ invitation }) => invitation?.digest === digest && nowMs < invitation.expiresMs);
}
