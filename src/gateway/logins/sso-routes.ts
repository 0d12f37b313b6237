/** Single sign-on. The state of a login is in a cookie, so any gateway can complete it. */
import type * as Oidc from '../../adapters/clients/oidc.ts';
import { admitsSso, recordSso } from '../../domain/logins/changes.ts';
import { canonicalName, findAccount, type OidcClient } from '../../domain/logins/state.ts';
import { digestOf, randomSecret } from '../../protocols/sealed-json.ts';
import { sharedResult } from '../../util/shared-result.ts';
import { withoutToken } from '../browsers.ts';
import { reportRefusal, startSession, type LoginContext, type Routes } from './context.ts';
import { SealedCookie } from './credentials.ts';
import { showLogin } from './password-routes.ts';
import type { Visit } from './visit.ts';

const flowMs = 15 * 60_000;
/** Anyone can start a login, but the provider is asked for its metadata only this often. */
const discoveryMs = 5_000;

/** A gateway without single sign-on never loads the library. */
const loadOidc = (): Promise<typeof Oidc> => import('../../adapters/clients/oidc.ts');

export function ssoRoutes(context: LoginContext): Routes {
  // The provider's redirect is a navigation from another site, which has no `Strict` cookies.
  const flowCookie = new SealedCookie<Oidc.Flow & { readonly next: string; readonly expiresMs: number }>(context.key, 'flow', 'Lax');
  const providers = new WeakMap<OidcClient, () => Promise<Oidc.Provider>>();
  const callbackUrl = ({ publicUrl }: Visit): string => `${publicUrl}login/callback`;

  async function providerOf(client: OidcClient): Promise<Oidc.Provider> {
    const { discover } = await loadOidc();
    const provider = providers.get(client) ?? sharedResult(() => discover(client), discoveryMs);
    providers.set(client, provider);
    return provider();
  }

  return {
    async 'GET login/sso'(visit) {
      const { oidc } = visit.config;
      if (oidc === null) return showLogin(visit, 404, 'Single sign-on is not set up.');
      const { beginLogin, describeFailure } = await loadOidc();
      try {
        const { url, flow } = await beginLogin(await providerOf(oidc), oidc, callbackUrl(visit));
        visit.setCookie(flowCookie, { ...flow, next: visit.next, expiresMs: Date.now() + flowMs }, 'login');
        visit.redirect(url);
      } catch (error) {
        reportRefusal(context, visit, null, describeFailure(error));
        showLogin(visit, 502, 'The provider of single sign-on is not available. Passwords still work.');
      }
    },

    async 'GET login/callback'(visit) {
      const { oidc } = visit.config;
      const flow = flowCookie.read(visit.request);
      const refuse = (user: string | null, reason: string, message: string): void => {
        reportRefusal(context, visit, user, reason);
        showLogin(visit, 403, message, flow?.next);
      };
      if (oidc === null || flow?.state !== visit.query.get('state'))
        return refuse(null, 'unknown state', 'This login has expired, or was started in another browser.');
      visit.setCookie(flowCookie, null, 'login');
      const { finishLogin, describeFailure } = await loadOidc();
      const claims = await providerOf(oidc)
        .then((provider) => finishLogin(provider, new URL(`${callbackUrl(visit)}?${visit.query.toString()}`), flow))
        .catch(describeFailure);
      if (typeof claims === 'string') return refuse(null, claims, 'Single sign-on failed.');
      const email = claims.email?.includes('@') === true ? canonicalName(claims.email) : null;
      if (email === null) return refuse(null, 'no verified email', 'Your provider has sent no verified, valid email address.');

      const profile = { email, subject: digestOf(claims.subject), groups: claims.groups };
      const { directory } = context;
      // A returning user changes nothing, and so can log in while the infra etcd is down.
      const known = directory.logins ?? visit.logins;
      const isUnchanged = JSON.stringify(recordSso(known, profile, '')) === JSON.stringify(known);
      const logins = isUnchanged ? known : await directory.update((current) => recordSso(current, profile, randomSecret()));
      const account = findAccount(logins, email);
      if (account === undefined || !admitsSso(logins, profile)) return refuse(email, 'not allowed', `${email} has no access here.`);
      if (findAccount(known, email) === undefined) directory.report('user.changed', { user: email, change: 'added', detail: 'sso' });
      startSession(context, visit, account, 'sso');
      // A browser would follow an HTTP redirect without the new cookie, because the navigation began on another site.
      visit.show(200, { text: withoutToken(flow.next) });
    },
  };
}
