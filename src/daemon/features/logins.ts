/** Publishes the login settings to the gateways, logs their events, and serves the API for users. */
import { setTimeout as delay } from 'node:timers/promises';
import type { TokenCommands } from '../../adapters/ssh/jupyter-token.ts';
import { digestOf, randomSecret } from '../../adapters/store/login-key.ts';
import { rotateLoginKey } from '../../api/routes/keys.ts';
import { addUser, forgetGateway, listUsers, removeUser, resetUser, setUserRole, type User } from '../../api/routes/users.ts';
import { UsageError, errorMessageOf } from '../../domain/errors.ts';
import { createEvent } from '../../domain/events/catalog.ts';
import * as changes from '../../domain/logins/changes.ts';
import { demotedUsers, findAccount, roleOf, type Account, type Logins } from '../../domain/logins/state.ts';
import { withTimeout } from '../../util/wait.ts';
import type { DaemonContext } from '../context.ts';
import { deliverToken } from '../revoke-logins.ts';

type Context = Pick<
  DaemonContext,
  'accounts' | 'api' | 'beforeStop' | 'emit' | 'extendStatus' | 'onActive' | 'onStop' | 'status' | 'storedNodes' | 'tokens'
> & {
  readonly shell: TokenCommands;
  readonly settings: Pick<DaemonContext['settings'], 'logins'>;
  readonly scheduler: Pick<DaemonContext['scheduler'], 'pauseJobsOf' | 'refresh'>;
};

const defaultLinkMs = 3 * 86_400_000;
const stopWithinMs = 2_000;
const retryMs = 1_000;

export function logins(daemon: Context): void {
  const { accounts, settings, tokens, shell, storedNodes, emit, onActive, onStop, extendStatus } = daemon;
  async function persist(work: () => Promise<unknown>): Promise<void> {
    for (;;) {
      try {
        await work();
        return;
      } catch (error) {
        emit(createEvent('store.write_failed', { record: 'login settings', reason: errorMessageOf(error) }));
        await delay(retryMs, undefined, { ref: false });
      }
    }
  }

  const isOn = settings.logins === true;
  let isSwitching = false;
  /**
   * Stores the login configuration, and rotates the token if logins were switched on or off. A token that was known on one side of the
   * switch must give no access on the other, whether to a removed editor or to a viewer.
   */
  async function applySwitch(): Promise<void> {
    // An update reports damaged accounts before any rotation. While logins are off, they do not matter.
    const stored = await accounts.withKey(async () =>
      isOn ? accounts.store.update((all) => all) : (await accounts.store.snapshot()).logins,
    );
    const wasOn = stored?.config != null;
    if (wasOn === isOn) {
      if (isOn) await accounts.change();
      return;
    }
    isSwitching = true;
    await tokens.rotate();
    // One attempt is enough, because the next health check corrects a Jupyter that has missed it.
    await deliverToken({ shell, readNodes: storedNodes, timeoutMs: 0 }).catch(() => undefined);
    await accounts.change();
    emit(createEvent('token.rotated', {}));
  }

  serveUsers(daemon);
  if (isOn) extendStatus(() => ({ hasLogins: true }));
  // The new token disconnects all clients, so `apply` and `deploy` must not report success before Jupyter has it.
  extendStatus(() => (isSwitching ? { whole: false, isOnlyEtcdFull: false, waitingFor: ['Jupyter is getting a new token'] } : {}));
  onActive(async () => {
    await persist(applySwitch);
    isSwitching = false;
    if (!isOn) return;
    tokens.onUpdate(() => void persist(() => accounts.change()));
    const events = accounts.store.takeEvents(emit);
    onStop(() => events.stop());
    const { oidc } = accounts;
    if (oidc === null) return;
    followDemotions(daemon);
    const stopped = new AbortController();
    let recheckError: string | null | undefined;
    extendStatus(() => (recheckError === undefined ? {} : { recheckError }));
    const onRound = (failure: string | null): void => void (recheckError = failure);
    const options = { accounts, oidc, emit, onRound };
    const rechecks = import('../recheck-users.ts').then(({ recheckUsers }) => recheckUsers(options, stopped.signal));
    daemon.beforeStop(() => {
      stopped.abort();
      return withTimeout(rechecks, stopWithinMs);
    });
  });
}

/** Each decision about jobs reads the accounts itself. This only spares a demoted user's jobs from looking active until they are due. */
function followDemotions({ accounts, scheduler, onStop }: Context): void {
  let known = '';
  const following = accounts.store.follow(
    ({ logins: all }) => {
      const demoted = all === null ? known : demotedUsers(all).join();
      if (demoted !== known) scheduler.refresh().catch(() => undefined);
      known = demoted;
    },
    () => undefined,
  );
  onStop(() => following.stop());
}

function describe(all: Logins, account: Account): User {
  return {
    name: account.name,
    role: roleOf(all, account),
    hasPassword: account.passwordHash !== null,
    hasSso: account.sso !== null || !account.isLocal,
    ...(account.sso?.proof === 'none' && { isUnverified: true }),
    isInvited: Date.now() < (account.invitation?.expiresMs ?? 0),
    tokens: account.tokens.flatMap(({ name, role, expiresMs }) => (Date.now() < expiresMs ? { name, role, expiresAtMs: expiresMs } : [])),
  };
}

function serveUsers({ api, accounts, scheduler, settings, emit, status }: Context): void {
  function requireLogins(): void {
    if (settings.logins !== true)
      throw new UsageError('logins are off', { next: 'Turn on the setting logins, which docs/operations/logins.md describes.' });
  }

  function invite(lifetimeMs = defaultLinkMs): { stored: Account['invitation']; shown: { url: string; expiresAtMs: number } } {
    const code = randomSecret();
    const expiresMs = Date.now() + lifetimeMs;
    const url = new URL(`login/invitation?code=${code}`, status().url).href;
    return { stored: { digest: digestOf(code), expiresMs }, shown: { url, expiresAtMs: expiresMs } };
  }

  async function change(given: string, what: string, detail: string | null, apply: (all: Logins, name: string) => Logins) {
    requireLogins();
    const name = changes.requireName(given);
    const all = await accounts.change((current) => apply(current, name));
    emit(createEvent('user.changed', { user: name, change: what, detail }));
    const account = findAccount(all, name);
    return { name, account, user: account && describe(all, account), unconfirmed: await accounts.unconfirmed() };
  }

  /** Never rejects, because the change of the account is already stored. */
  function pauseJobsOf(names: readonly string[]): Promise<{ pausedJobs: readonly string[]; jobsError: string | null }> {
    return scheduler.pauseJobsOf(names).then(
      (pausedJobs) => ({ pausedJobs, jobsError: null }),
      (error: unknown) => ({ pausedJobs: [], jobsError: errorMessageOf(error) }),
    );
  }

  api.handle(listUsers, async () => {
    requireLogins();
    const all = await accounts.change();
    return { users: all.accounts.map((account) => describe(all, account)), removed: all.removed.map(({ name }) => name) };
  });

  api.handle(addUser, async ({ name: given, role, lifetimeMs, isLocal }) => {
    const { stored, shown } = invite(lifetimeMs);
    const { account, user, unconfirmed } = await change(given, 'added', role, (all, name) =>
      changes.addUser(all, { name, role, isLocal, invitation: stored }, randomSecret()),
    );
    const url = account?.invitation === null ? new URL('login', status().url).href : shown.url;
    return { user: user as User, invitation: { ...shown, url }, isLocal: account?.isLocal === true, unconfirmed };
  });

  api.handle(setUserRole, async ({ name: given, role }) => {
    const { name: changed, user, unconfirmed } = await change(given, 'role set', role, (all, name) => changes.setRole(all, name, role));
    return { user: user as User, unconfirmed, ...(role === 'viewer' && (await pauseJobsOf([changed]))) };
  });

  api.handle(resetUser, async ({ name: given, lifetimeMs }) => {
    const { stored, shown } = invite(lifetimeMs);
    let isLocal = false;
    const { user, unconfirmed } = await change(given, 'reset', null, (all, name) => {
      isLocal = findAccount(all, name)?.isLocal === true;
      return changes.resetUser(all, name, stored, randomSecret());
    });
    return { user: user as User, invitation: isLocal ? shown : null, unconfirmed };
  });

  api.handle(removeUser, async ({ name: given }) => {
    let dropped: readonly string[] = [];
    const { name: removed, unconfirmed } = await change(given, 'removed', null, (all, name) => {
      const after = changes.removeUser(all, name);
      dropped = all.accounts.flatMap((account) => (after.accounts.includes(account) ? [] : account.name));
      return after;
    });
    const kernels = status().containers.flatMap(({ name, kernels: own = [] }) => own.map((kernel) => ({ ...kernel, container: name })));
    const jobs = await pauseJobsOf([removed, ...dropped]);
    return { removed, hadAccount: dropped.includes(removed), unconfirmed, kernels, ...jobs };
  });

  api.handle(rotateLoginKey, async () => {
    requireLogins();
    await accounts.rotateKey();
    emit(createEvent('login.key_rotated', {}));
    return { unconfirmed: await accounts.unconfirmed() };
  });

  api.handle(forgetGateway, async ({ gateway }) => {
    requireLogins();
    const records = [...(await accounts.store.snapshot()).gateways];
    if (!records.some(([, { name }]) => name === gateway))
      throw new UsageError(`there is no gateway ${JSON.stringify(gateway)}`, {
        next: `Known gateways: ${records.map(([, { name }]) => name).join(', ') || 'none'}.`,
      });
    for (const [id, { name }] of records) if (name === gateway) await accounts.store.deleteGateway(id);
    return { forgotten: gateway };
  });
}
