/** Decides what follows when the daemon has asked the provider about a user again (`oidc-recheck`). */
import { recordSso, ssoName, suspended, withAccount, type SsoProfile } from './changes.ts';
import { findAccount, type Account, type Grant, type Logins } from './state.ts';

export interface Recheck {
  /** The token for the next check, if the provider has replaced it. */
  readonly refreshToken?: string | undefined;
  readonly profile?: SsoProfile | null;
  /** Why the provider no longer confirms the user. */
  readonly refusal?: string;
  /** Why the provider gave no answer. */
  readonly failure?: string;
  /** The failure may concern only this user. For example, Dex answers status 500 for a user whom its directory no longer has. */
  readonly isAmbiguous?: boolean;
  /** The failure is what a wrong client id or secret causes. */
  readonly isClientRejected?: boolean;
  readonly failingSinceMs?: number;
}

export type Check = Recheck & { readonly account: Account };

/** Returns the pause between checks. Several fit into the limit, so that a single failure does not exceed it. */
export const recheckIntervalMs = (limitMs: number): number => Math.min(limitMs / 4, 15 * 60_000);

export const needsRecheck = ({ isLocal, isPending, sso }: Account): boolean => !isLocal && !isPending && sso !== null && !sso.isSuspended;

/** Half of what the store takes, so that refresh tokens leave room for accounts. */
const maxBytesForRefreshTokens = 384 * 1024;

/** Returns the grant of a sign-on. If the accounts have no room for a further refresh token, the user must sign on again within the limit. */
export function grantOf(logins: Logins, profile: SsoProfile, refreshToken: string | null, nowMs: number): Grant {
  const isReplacement = findAccount(logins, ssoName(logins, profile))?.sso?.grant?.refreshToken != null;
  const hasRoom = isReplacement || JSON.stringify(logins).length < maxBytesForRefreshTokens;
  return { refreshToken: hasRoom ? refreshToken : null, signedOnMs: nowMs };
}

/** Judges a user whom the provider cannot confirm, and who must therefore sign on again within the limit. */
export function recheckByAge({ sso }: Account, limitMs: number, nowMs: number): Recheck {
  const isDue = nowMs + recheckIntervalMs(limitMs) >= (sso?.grant?.signedOnMs ?? nowMs) + limitMs;
  return isDue ? { refusal: 'the provider renews no ID token, and the last login is too old' } : {};
}

/** Returns the provider's reason if it rejects Regent's client, in which case no user can sign on. */
const clientRejection = (checks: readonly Check[]): string | undefined =>
  checks.some(({ profile }) => profile !== undefined) ? undefined : checks.find(({ isClientRejected }) => isClientRejected)?.failure;

/** Describes the failures of a round for the operator; `null` if it had none. */
export function failureOfRound(checks: readonly Check[]): string | null {
  const rejection = clientRejection(checks);
  if (rejection !== undefined) return `the provider rejects the client; check oidc-client-id and oidc-secret-file: ${rejection}`;
  const [first, ...more] = checks.filter(({ failure }) => failure !== undefined);
  return first === undefined ? null : `${first.account.name}${more.length > 0 ? ` and ${more.length} more` : ''}: ${first.failure}`;
}

/** Adds the refusals that follow from the time limit to a round in which the provider was reachable. */
export function judgeRound(checks: readonly Check[], limitMs: number, nowMs: number): readonly Check[] {
  if (clientRejection(checks) !== undefined) return checks;
  const isProviderWorking = checks.some(({ profile }) => profile != null);
  return checks.map((check) => {
    const { grant, groups = [] } = check.account.sso ?? {};
    if (grant?.refreshToken == null || (check.profile === null && groups.length > 0))
      return { ...check, ...recheckByAge(check.account, limitMs, nowMs) };
    if (check.isAmbiguous !== true || !isProviderWorking) return check;
    const { failingSinceMs = nowMs } = grant;
    // The user may have been disabled one interval before the first failure.
    const isDue = nowMs + 2 * recheckIntervalMs(limitMs) >= failingSinceMs + limitMs;
    return isDue
      ? { ...check, refusal: `the provider confirms others, but not this user: ${check.failure}` }
      : { ...check, failingSinceMs };
  });
}

/**
 * Applies the result of a check, unless the user has signed on since it began. A suspension ends the sessions. It only pauses the personal
 * tokens, because a provider refuses an expired refresh token just as it refuses that of a disabled user.
 */
export function applyRecheck(logins: Logins, checked: Account, result: Recheck, stamp: string, nowMs: number): Logins {
  const account = findAccount(logins, checked.name);
  if (account?.sso == null || !needsRecheck(account) || account.sso.grant?.signedOnMs !== checked.sso?.grant?.signedOnMs) return logins;
  const { sso } = account;
  const { profile, refusal, refreshToken = sso.grant?.refreshToken ?? null } = result;
  const isRenamed = profile != null && (profile.subject !== sso.subject || ssoName(logins, profile) !== account.name);
  if (refusal !== undefined || isRenamed) return withAccount(logins, suspended(account, stamp));
  // For a sign-on without a grant, the limit starts now.
  const grant = { refreshToken, signedOnMs: sso.grant?.signedOnMs ?? nowMs, failingSinceMs: result.failingSinceMs };
  const renewed = withAccount(logins, { ...account, sso: { ...sso, grant } });
  return profile == null ? renewed : recordSso(renewed, { ...profile, grant }, stamp);
}
