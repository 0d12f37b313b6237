/** The login form and invitations. */
import { Queues } from '../../domain/queues.ts';
import { acceptInvitation } from '../../domain/logins/changes.ts';
import { canonicalName, findAccount, findInvited, type Account } from '../../domain/logins/state.ts';
import { digestOf } from '../../protocols/sealed-json.ts';
import { dayMs, reportRefusal, startSession, type LoginContext, type Routes } from './context.ts';
import { SealedCookie } from './credentials.ts';
import { invitationPage, loginPage, problemPage } from './pages.ts';
import { hashPassword, minPasswordLength, PasswordChecker } from './passwords.ts';
import type { Visit } from './visit.ts';

export function showLogin(visit: Visit, status: number, problem?: string, next = visit.next): void {
  const { baseUrl, oidc } = visit.config;
  const isFromOtherSite = problem === undefined && visit.request.headers['sec-fetch-site'] === 'cross-site';
  visit.show(status, loginPage({ baseUrl, next, hasSso: oidc !== null, isFromOtherSite }, problem));
}

export function passwordRoutes(context: LoginContext): Routes {
  const { directory } = context;
  const checker = new PasswordChecker();
  const invitations = new Queues();
  /** Marks a browser that has known an account's current password. It gives no access, only precedence in the throttle. */
  const browserCookie = new SealedCookie<{ readonly mark: string; readonly expiresMs: number }>(context.key, 'browser');
  const markOf = (passwordHash: string | null): string => digestOf(passwordHash ?? '');

  function admit(visit: Visit, account: Account): void {
    startSession(context, visit, account, 'password');
    visit.setCookie(browserCookie, { mark: markOf(account.passwordHash), expiresMs: Date.now() + 365 * dayMs }, 'login');
    visit.redirect(visit.next);
  }

  function invited(visit: Visit): { readonly account: Account; readonly digest: string } | null {
    const digest = digestOf(visit.query.get('code') ?? '');
    const account = findInvited(directory.logins ?? visit.logins, digest, Date.now());
    if (account !== undefined) return { account, digest };
    reportRefusal(context, visit, null, 'invalid invitation');
    visit.show(403, problemPage(visit.config.baseUrl, 'This link has expired or was already used. Ask for a new one.'));
    return null;
  }

  return {
    'GET login': (visit) => showLogin(visit, 200),

    async 'POST login'(visit) {
      const form = await visit.form();
      const name = canonicalName(form.get('name')?.trim() ?? '');
      const account = findAccount(visit.logins, name);
      const hash = account?.passwordHash ?? null;
      const address = browserCookie.read(visit.request)?.mark === markOf(hash) ? null : visit.address;
      const verdict = await checker.check({ name: name ?? '', address }, form.get('password') ?? '', hash);
      // If the account was reset or removed during the check, the session has a stamp that is no longer valid.
      if (verdict === 'correct' && account !== undefined) return admit(visit, account);
      if (verdict === 'throttled') return showLogin(visit, 429, 'There are too many attempts. Try again in a few seconds.');
      directory.report('login.refused', { user: account?.name ?? null, reason: 'wrong name or password', address: visit.address }, true);
      showLogin(visit, 403, 'The name or the password is wrong.');
    },

    // Chat programs fetch links for a preview, so only the form uses the invitation up.
    'GET login/invitation'(visit) {
      const found = invited(visit);
      if (found !== null) visit.show(200, invitationPage(found.account.name));
    },

    async 'POST login/invitation'(visit) {
      const password = (await visit.form()).get('password') ?? '';
      // One at a time, so that the holder of a link cannot start many hashes.
      await invitations.add('all', async () => {
        const found = invited(visit);
        if (found === null) return;
        const { name } = found.account;
        if (password.length < minPasswordLength) return visit.show(400, invitationPage(name, 'This password is too short.'));
        const hash = await hashPassword(password);
        const logins = await directory.update((current) => acceptInvitation(current, found.digest, hash, Date.now()));
        directory.report('user.changed', { user: name, change: 'password set', detail: null });
        admit(visit, findAccount(logins, name) as Account);
      });
    },
  };
}
