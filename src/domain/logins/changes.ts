/** Every change of the accounts. Each returns the new state, or throws a `UsageError`. A `stamp` argument is a new random text. */
import { UsageError } from '../errors.ts';
import { allowedRole, listedGroups } from './allow-list.ts';
import {
  canonicalName,
  findAccount,
  findInvited,
  type Account,
  type LoginConfig,
  type Logins,
  type PersonalToken,
  type Role,
  type Session,
} from './state.ts';

const maxTokens = 20;
const maxLoggedOut = 20;
const blank = { role: null, isLocal: false, passwordHash: null, invitation: null, sso: null, tokens: [], loggedOut: [] } as const;

const revoked = (account: Account, stamp: string): Account => ({ ...account, stamp, invitation: null, tokens: [], loggedOut: [] });

function withAccount(logins: Logins, account: Account): Logins {
  const accounts = [...logins.accounts.filter(({ name }) => name !== account.name), account];
  return { ...logins, accounts: accounts.toSorted((one, other) => (one.name < other.name ? -1 : 1)) };
}

export function requireName(text: string): string {
  const name = canonicalName(text);
  if (name !== null) return name;
  throw new UsageError(`${JSON.stringify(text.slice(0, 130))} is not a valid name`, {
    next: "Give an email address, or at most 128 letters, digits and . _ + ' - that start with a letter or digit.",
  });
}

function requireAccount(logins: Logins, name: string): Account {
  const account = findAccount(logins, name);
  if (account === undefined) throw new UsageError(`there is no user "${name}"`, { next: 'Run `./regent users list`.' });
  return account;
}

/** A new operator token means that Jupyter's token was rotated, which ends all sessions, personal tokens and invitations. */
export function configure(logins: Logins, config: LoginConfig | null, stamp: string): Logins {
  const isRotated = logins.config?.operatorDigest !== config?.operatorDigest;
  return { ...logins, config, accounts: isRotated ? logins.accounts.map((account) => revoked(account, stamp)) : logins.accounts };
}

export function addUser(logins: Logins, name: string, role: Role, invitation: Account['invitation'], stamp: string): Logins {
  const existing = findAccount(logins, name);
  if (existing?.isLocal === true)
    throw new UsageError(`the user "${name}" exists`, { next: 'For a new link, run `./regent users reset NAME`.' });
  const removed = logins.removed.filter((each) => each.name !== name);
  return withAccount({ ...logins, removed }, { ...blank, name, stamp, ...existing, role, isLocal: true, invitation });
}

export const setRole = (logins: Logins, name: string, role: Role): Logins => withAccount(logins, { ...requireAccount(logins, name), role });

/** An account of the provider gets no invitation, because a password would outlast its access there. */
export function resetUser(logins: Logins, name: string, invitation: Account['invitation'], stamp: string): Logins {
  const account = revoked(requireAccount(logins, name), stamp);
  return withAccount(logins, { ...account, passwordHash: null, invitation: account.isLocal ? invitation : null });
}

/** Can be repeated. It also blocks an email that the allow-list could admit, but that has not logged in yet. */
export function removeUser(logins: Logins, name: string): Logins {
  if (logins.removed.some((each) => each.name === name)) return logins;
  const account = logins.config?.oidc != null && name.includes('@') ? findAccount(logins, name) : requireAccount(logins, name);
  const subject = account?.sso?.subject ?? null;
  // The same person has a further account if the email has changed at the provider.
  const accounts = logins.accounts.filter((each) => each !== account && (each.isLocal || each.sso?.subject !== subject));
  return { ...logins, accounts, removed: [...logins.removed, { name, subject }] };
}

export function acceptInvitation(logins: Logins, digest: string, passwordHash: string, nowMs: number): Logins {
  const account = findInvited(logins, digest, nowMs);
  if (account === undefined) throw new UsageError('This link has expired or was already used.');
  return withAccount(logins, { ...account, passwordHash, invitation: null });
}

export interface SsoProfile {
  /** Verified, and a result of `canonicalName`. */
  readonly email: string;
  /** Identifies the person at the provider, also after a change of the email. */
  readonly subject: string;
  readonly groups: readonly string[];
}

export function admitsSso({ config, removed }: Logins, { email, subject, groups }: SsoProfile): boolean {
  const isRemoved = removed.some((each) => each.name === email || each.subject === subject);
  return !isRemoved && config?.oidc != null && allowedRole(config.oidc.allowed, email, groups) !== null;
}

/** An existing account is updated even if the login is refused, so that its sessions and tokens end when it has left a group. */
export function recordSso(logins: Logins, profile: SsoProfile, stamp: string): Logins {
  const { email: name, subject } = profile;
  const existing = findAccount(logins, name);
  const isKnown = existing?.sso?.subject === subject;
  if (logins.config?.oidc == null || !(isKnown || admitsSso(logins, profile))) return logins;
  const sso = { subject, groups: listedGroups(logins.config.oidc.allowed).filter((group) => profile.groups.includes(group)) };
  if (existing !== undefined && (isKnown || existing.sso === null)) return withAccount(logins, { ...existing, sso });
  if (existing?.isLocal === true) return withAccount(logins, { ...revoked(existing, stamp), sso });
  // The email is new, or has passed to another person. A role that an operator has set belongs to the person.
  const role = logins.accounts.find((each) => each.sso?.subject === subject)?.role ?? null;
  return withAccount(logins, { ...blank, name, stamp, role, sso });
}

/** If the list of ended sessions is full, all of the user's sessions end instead. */
export function logOut(logins: Logins, { name, id, expiresMs }: Session, stamp: string, nowMs: number): Logins {
  const account = requireAccount(logins, name);
  const loggedOut = [...account.loggedOut.filter((each) => nowMs < each.expiresMs), { id, expiresMs }];
  return withAccount(logins, loggedOut.length > maxLoggedOut ? { ...account, stamp, loggedOut: [] } : { ...account, loggedOut });
}

export function addToken(logins: Logins, name: string, token: PersonalToken, nowMs: number): Logins {
  const account = requireAccount(logins, name);
  const tokens = account.tokens.filter(({ expiresMs }) => nowMs < expiresMs);
  if (!/^[\p{L}\p{N}][\p{L}\p{N} ._@-]{0,63}$/u.test(token.name))
    throw new UsageError('A name has at most 64 letters, digits, spaces and . _ @ -, and starts with a letter or digit.');
  if (tokens.some((each) => each.name === token.name)) throw new UsageError('You already have a token with this name.');
  if (tokens.length >= maxTokens) throw new UsageError(`You have ${maxTokens} tokens. Revoke one first.`);
  return withAccount(logins, { ...account, tokens: [...tokens, token] });
}

export function revokeToken(logins: Logins, name: string, tokenName: string): Logins {
  const account = requireAccount(logins, name);
  if (!account.tokens.some((each) => each.name === tokenName)) throw new UsageError('You have no token with this name.');
  return withAccount(logins, { ...account, tokens: account.tokens.filter((each) => each.name !== tokenName) });
}
