/** Personal tokens and logout. These need a session, so that a token cannot create its own successor. */
import { UsageError } from '../../domain/errors.ts';
import { addToken, logOut, revokeToken } from '../../domain/logins/changes.ts';
import { findAccount, type Logins } from '../../domain/logins/state.ts';
import { tokenPrefix } from '../../protocols/login-keys.ts';
import { digestOf, randomSecret } from '../../protocols/sealed-json.ts';
import { dayMs, userOf, type LoginContext, type Routes } from './context.ts';
import { accountPage, maxTokenDays, problemPage, type AccountView } from './pages.ts';
import type { Visit } from './visit.ts';

interface FormResult extends Pick<AccountView, 'newToken' | 'sent'> {
  readonly problem?: string;
}

export function accountRoutes(context: LoginContext): Routes {
  const { directory, sessionCookie } = context;

  function showAccount(visit: Visit, logins: Logins, { problem, ...result }: FormResult = {}): void {
    const { baseUrl } = visit.config;
    const user = userOf(context, visit, logins);
    if (user === null) return visit.redirect(`${baseUrl}login?next=${encodeURIComponent(`${baseUrl}login/account`)}`);
    const account = findAccount(logins, user.name);
    const hasPassword = account?.passwordHash != null;
    const tokens = account?.tokens.filter(({ expiresMs }) => Date.now() < expiresMs) ?? [];
    visit.show(problem === undefined ? 200 : 400, accountPage({ ...user, baseUrl, hasPassword, tokens, ...result }, problem));
  }

  async function changeTokens(visit: Visit, user: string, form: URLSearchParams): Promise<void> {
    if ((form.get('user') ?? user) !== user)
      throw new UsageError(`Nothing was changed, because ${user} has logged in since this page was opened.`);
    const revoked = form.get('revoke');
    const name = form.get('name')?.trim() ?? '';
    const days = Number(form.get('days'));
    const secret = tokenPrefix + randomSecret();
    const logins = await directory.update((current) => {
      // The stored accounts decide, because the user may have been reset or demoted while the form was being sent.
      const role = userOf(context, visit, current)?.role;
      if (role === undefined) throw new UsageError('Your session has ended.');
      if (revoked !== null) return revokeToken(current, user, revoked);
      if (!Number.isInteger(days) || days < 1 || days > maxTokenDays) throw new UsageError(`A token lasts 1 to ${maxTokenDays} days.`);
      const token = { name, digest: digestOf(secret), expiresMs: Date.now() + days * dayMs };
      return addToken(current, user, { ...token, role: form.get('role') === 'editor' ? role : 'viewer' }, Date.now());
    });
    directory.report('user.changed', { user, change: revoked === null ? 'token created' : 'token revoked', detail: revoked ?? name });
    showAccount(visit, logins, revoked === null ? { newToken: secret } : {});
  }

  return {
    'GET login/account': (visit) => showAccount(visit, visit.logins),

    async 'POST login/account'(visit) {
      const user = userOf(context, visit, visit.logins);
      if (user === null) return visit.show(403, problemPage(visit.config.baseUrl, 'Your session has ended.'));
      const sent = await visit.form();
      await changeTokens(visit, user.name, sent).catch((error: unknown) => {
        if (!(error instanceof UsageError)) throw error;
        showAccount(visit, directory.logins ?? visit.logins, { sent, problem: error.message });
      });
    },

    // JupyterLab's menu opens this URL.
    async 'GET logout'(visit) {
      const { baseUrl } = visit.config;
      if (!visit.isOwnNavigation) return visit.redirect(`${baseUrl}login/account`);
      const user = userOf(context, visit, visit.logins);
      visit.setCookie(sessionCookie, null);
      if (user !== null) {
        await directory.update((current) => logOut(current, user.session, randomSecret(), Date.now()));
        directory.report('login.ended', { user: user.name });
      }
      visit.redirect(`${baseUrl}login`);
    },
  };
}
