/** Every change of the accounts. Each returns the new state, or throws a `UsageError`. A `stamp` argument is a new random text. */
import { UsageError } from '../errors.ts';
import { allowedRole, listedGroups, type Membership } from './allow-list.ts';
import {
  canonicalName,
  findAccount,
  findInvited,
  roleOf,
  type Account,
  type Grant,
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

/** Ends the sessions of a user of the provider, and pauses the tokens until the account's next single sign-on. */
export function suspended(account: Account, stamp: string): Account {
  return { ...account, stamp, loggedOut: [], sso: account.sso && { ...account.sso, grant: undefined, isSuspended: true } };
}

export function withAccount(logins: Logins, account: Account): Logins {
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

/**
 * Applies the login configuration. A new operator token means that Jupyter's token was rotated, which ends all sessions, personal tokens
 * and invitations.
 */
export function configure(logins: Logins, config: LoginConfig | null, stamp: string): Logins {
  const isRotated = logins.config?.operatorDigest !== config?.operatorDigest;
  // A refresh token never goes to another provider. From another client, it would be refused.
  const former = logins.config?.oidc;
  const keepsGrants = config?.oidc != null && config.oidc.issuer === former?.issuer && config.oidc.clientId === former.clientId;
  const accounts = logins.accounts.map((each) =>
    keepsGrants || !each.sso?.grant ? each : { ...each, sso: { ...each.sso, grant: undefined } },
  );
  return { ...logins, config, accounts: isRotated ? accounts.map((account) => revoked(account, stamp)) : accounts };
}

interface NewUser extends Pick<Account, 'name' | 'invitation'> {
  readonly role: Role;
  /** Exempts a user of the provider from the allow-list. */
  readonly isLocal?: boolean | undefined;
}

/** Adds a local user. A user of the provider stays subject to the allow-list, and gets no invitation after a removal. */
export function addUser(logins: Logins, { name, role, invitation, isLocal = false }: NewUser, stamp: string): Logins {
  const existing = findAccount(logins, name);
  if (existing?.isLocal === true)
    throw new UsageError(`the user "${name}" exists`, { next: 'For a new link, run `./regent users reset NAME`.' });
  if (existing?.sso?.proof === 'none')
    throw new UsageError(`"${name}" has signed on without a verified email, and may be another person`, {
      next: 'Choose another name, or remove that user and repeat this command with --local.',
    });
  const removal = logins.removed.find((each) => each.name === name);
  const removed = logins.removed.filter((each) => each !== removal && (each.subject === null || each.subject !== removal?.subject));
  const rest = { ...logins, removed };
  const account = { ...blank, name, stamp, ...existing, role };
  // A stored removal may not say whether the account was local.
  const wasLocal = removal === undefined ? existing === undefined : (removal.isLocal ?? removal.subject === null);
  if (isLocal || wasLocal || logins.config?.oidc == null)
    return withAccount(rest, { ...account, isLocal: true, isPending: undefined, invitation });
  if (removal === undefined) return withAccount(rest, { ...account, invitation: account.isPending === true ? null : invitation });
  const sso = removal.subject === null ? null : { subject: removal.subject, groups: [] };
  return withAccount(rest, { ...account, sso, isPending: true });
}

export const setRole = (logins: Logins, name: string, role: Role): Logins => withAccount(logins, { ...requireAccount(logins, name), role });

/**
 * Revokes a user's credentials, and sets a new invitation. An account of the provider gets no invitation, because a password would outlast
 * its access there.
 */
export function resetUser(logins: Logins, name: string, invitation: Account['invitation'], stamp: string): Logins {
  const account = revoked(requireAccount(logins, name), stamp);
  // This frees the name for a person whose id at the provider is new.
  const sso = account.isPending === true ? null : account.sso;
  return withAccount(logins, { ...account, sso, passwordHash: null, invitation: account.isLocal ? invitation : null });
}

/** Removes a user, and can be repeated. It also blocks an email that the allow-list could admit, but that has not logged in yet. */
export function removeUser(logins: Logins, name: string): Logins {
  if (logins.removed.some((each) => each.name === name)) return logins;
  const account = logins.config?.oidc != null && name.includes('@') ? findAccount(logins, name) : requireAccount(logins, name);
  const subject = account?.sso?.subject ?? null;
  // The same person has a further account if the email has changed at the provider.
  const accounts = logins.accounts.filter((each) => each !== account && (each.isLocal || each.sso?.subject !== subject));
  const further = logins.accounts.flatMap((each) => (each === account || accounts.includes(each) ? [] : { name: each.name, subject }));
  return { ...logins, accounts, removed: [...logins.removed, { name, subject, isLocal: account?.isLocal === true }, ...further] };
}

export function acceptInvitation(logins: Logins, digest: string, passwordHash: string, nowMs: number): Logins {
  const account = findInvited(logins, digest, nowMs);
  if (account === undefined) throw new UsageError('This link has expired or was already used.');
  return withAccount(logins, { ...account, passwordHash, invitation: null });
}

/** Replaces a password, which ends the user's sessions. */
export function changePassword(logins: Logins, name: string, passwordHash: string, stamp: string): Logins {
  return withAccount(logins, { ...requireAccount(logins, name), passwordHash, stamp, invitation: null, loggedOut: [] });
}

export interface SsoProfile extends Membership {
  /** A result of `canonicalName`. Without proof, it may be a plain name. */
  readonly email: string;
  /** Identifies the person at the provider, also after a change of the email. */
  readonly subject: string;
  readonly grant?: Grant | undefined;
}

/** Returns the name of the person's account. An unverified email only names the first one, because the user may be able to edit it. */
export function ssoName({ accounts }: Logins, { email, subject, proof }: SsoProfile): string {
  const own = accounts.filter(({ sso }) => sso?.subject === subject).map(({ name }) => name);
  return proof !== 'none' || own.includes(email) ? email : (own[0] ?? email);
}

/** Returns why the person may not sign on, for the operator; `null` if they may. */
export function ssoRefusal(logins: Logins, profile: SsoProfile): string | null {
  const { subject, proof } = profile;
  const name = ssoName(logins, profile);
  const removal = logins.removed.find((each) => each.name === name || each.subject === subject);
  if (removal !== undefined) return `${removal.name} was removed`;
  const allowed = logins.config?.oidc?.allowed ?? { editors: [], viewers: [] };
  if (allowedRole(allowed, name, profile) === null) {
    const domain = name.replace(/^[^@]*/, '');
    const missing = 'oidc-editors and oidc-viewers have no rule for';
    if (proof === undefined) return `${missing} ${name}, ${domain} or a group of the user`;
    if (proof === 'address') return `${missing} ${name}, and a rule for ${domain} needs that domain in the claim hd`;
    return `the email is not verified, and ${allowed.allowsUnverified ? `${missing} a group of the user` : 'oidc-allow-unverified is off'}`;
  }
  const holder = findAccount(logins, name);
  const isTaken = holder !== undefined && holder.sso?.subject !== subject && !(holder.isPending === true && holder.sso === null);
  return proof === 'none' && isTaken ? 'the email is not verified, and another account has this name' : null;
}

/** Whether an account has access, even if it is suspended, that the person's present email would not give once it is verified. */
function exceedsEmail(logins: Logins, account: Account, { email, subject, groups, proof }: SsoProfile): boolean {
  const role = roleOf(logins, { ...account, sso: { subject, groups, proof: account.sso?.proof } });
  if (role === null || account.isLocal || account.name === email || !email.includes('@')) return false;
  if (proof !== 'none' && logins.removed.some(({ name }) => name === email)) return true;
  const present = roleOf(logins, { ...account, name: email, sso: { subject, groups, proof: proof === 'none' ? undefined : proof } });
  return present !== role && present !== 'editor';
}

/**
 * Records a sign-on. The person's accounts are updated even if it is refused, so that leaving a group or losing an email ends sessions and
 * tokens.
 */
export function recordSso(before: Logins, profile: SsoProfile, stamp: string): Logins {
  if (before.config?.oidc == null) return before;
  const { subject, proof, grant } = profile;
  const groups = listedGroups(before.config.oidc.allowed).filter((group) => profile.groups.includes(group));
  const accounts = before.accounts.map((each) => {
    if (each.sso?.subject !== subject) return each;
    const updated = { ...each, sso: { ...each.sso, groups } };
    if (!exceedsEmail(before, updated, profile)) return updated;
    return { ...(each.sso.isSuspended === true ? updated : suspended(updated, stamp)), tokens: [] };
  });
  const logins = { ...before, accounts };
  // A provider that stops sending the mark must not end the sessions and tokens of an earlier, verified login.
  if (proof === 'none' && before.config.oidc.allowed.allowsUnverified !== true) return logins;
  const name = ssoName(logins, profile);
  const existing = findAccount(logins, name);
  const isKnown = existing?.sso?.subject === subject;
  if (!isKnown && ssoRefusal(logins, profile) !== null) return logins;
  const sso = { subject, groups, proof, grant };
  if (existing !== undefined && (isKnown || existing.sso === null || existing.isPending === true)) {
    // An unverified name can inherit a restriction, but no privilege.
    const role = !isKnown && proof === 'none' && existing.role === 'editor' ? null : existing.role;
    return withAccount(logins, { ...existing, role, sso, isPending: undefined });
  }
  if (existing?.isLocal === true) return withAccount(logins, { ...revoked(existing, stamp), sso });
  // The email is new, or has passed to another person. A role that an operator has set belongs to the person.
  const role = accounts.find((each) => each.sso?.subject === subject)?.role ?? null;
  return withAccount(logins, { ...blank, name, stamp, role, sso });
}

/** Ends a session. If the list of ended sessions is full, all of the user's sessions end instead. */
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
