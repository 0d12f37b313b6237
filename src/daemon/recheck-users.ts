/** Asks the provider about its users at intervals, and stores what it reports (`oidc-recheck`). */
import { setTimeout as delay } from 'node:timers/promises';
import { bulkhead } from 'cockatiel';
import { describeFailure, discover, recheckUser } from '../adapters/clients/oidc.ts';
import { randomSecret } from '../adapters/store/login-key.ts';
import { hasCode } from '../api/errors.ts';
import { createEvent, type ReportEvent } from '../domain/events/catalog.ts';
import { applyRecheck, failureOfRound, judgeRound, needsRecheck, recheckIntervalMs, type Check } from '../domain/logins/recheck.ts';
import { findAccount, roleOf, type Account, type Logins, type OidcClient } from '../domain/logins/state.ts';
import { retry } from '../util/wait.ts';
import type { Accounts } from './accounts.ts';

interface Options {
  readonly accounts: Accounts;
  readonly oidc: OidcClient;
  readonly emit: ReportEvent;
  /** Called after each round with its failure, or `null`. */
  readonly onRound: (failure: string | null) => void;
}

const maxConcurrent = 8;
/** The provider may have replaced refresh tokens, so the results are kept through an outage of the infra etcd. */
const storeWithinMs = 3_600_000;
const retryMs = 1_000;
const warnEveryMs = 3_600_000;

/** Rechecks the users with the provider until the signal aborts. Responses to requests already sent are still stored. */
export async function recheckUsers(options: Options, signal: AbortSignal): Promise<void> {
  let quietUntilMs = 0;
  while (!signal.aborted) {
    const pause = delay(recheckIntervalMs(options.oidc.recheckMs), undefined, { signal }).catch(() => undefined);
    const reason = await checkAll(options, signal).catch(describeFailure);
    options.onRound(reason);
    if (reason === null) quietUntilMs = 0;
    else if (performance.now() >= quietUntilMs) {
      options.emit(createEvent('login.recheck_failed', { reason }));
      quietUntilMs = performance.now() + warnEveryMs;
    }
    await pause;
  }
}

/** Checks every user once, and resolves to the first failure, if any. */
async function checkAll({ accounts, oidc, emit }: Options, signal: AbortSignal): Promise<string | null> {
  const before = await accounts.change();
  const provider = await discover(oidc);
  const requests = bulkhead(maxConcurrent, Number.POSITIVE_INFINITY);
  const check = async (account: Account): Promise<Check> => {
    const token = account.sso?.grant?.refreshToken;
    return { account, ...(token != null && !signal.aborted && (await recheckUser(provider, oidc, token))) };
  };
  const answers = await Promise.all(before.accounts.filter(needsRecheck).map((account) => requests.execute(() => check(account))));
  const checks = judgeRound(answers, oidc.recheckMs, Date.now());
  const store = (some: readonly Check[]): Promise<Logins> => {
    const apply = (logins: Logins): Logins =>
      some.reduce((all, each) => applyRecheck(all, each.account, each, randomSecret(), Date.now()), logins);
    return retry(
      () => accounts.change(apply),
      storeWithinMs,
      retryMs,
      (error) => hasCode(error, 'REGENT_STORE_UNREACHABLE'),
    );
  };
  // Suspensions come first, because the new tokens may not fit.
  await store(checks.filter(({ refusal }) => refusal !== undefined));
  const after = await store(checks);
  for (const { account, refusal = 'the email or the groups have changed' } of checks) {
    const updated = findAccount(after, account.name);
    if (updated !== undefined && roleOf(before, account) !== null && roleOf(after, updated) === null)
      emit(createEvent('user.changed', { user: account.name, change: 'suspended', detail: refusal }));
  }
  return failureOfRound(checks);
}
