/** Single sign-on. The state of a login is in a cookie, so any gateway can complete it. */
import type * as Oidc from '../../adapters/clients/oidc.ts';
import { recordSso, ssoName, ssoRefusal, type SsoProfile } from '../../domain/logins/changes.ts';
import { grantOf } from '../../domain/logins/recheck.ts';
import { findAccount, type Logins, type OidcClient, type Session } from '../../domain/logins/state.ts';
import { randomSecret } from '../../protocols/sealed-json.ts';
import { sharedResult } from '../../util/shared-result.ts';
import { withoutToken } from '../browsers.ts';
import { reportRefusal, startSession, type LoginContext, type Routes } from './context.ts';
import { SealedCookie } from './credentials.ts';
import { showLogin } from './password-routes.ts';
import type { Visit } from './visit.ts';

interface Flow extends Oidc.Flow {
  readonly next: string;
  readonly expiresMs: number;
  /** The session that this login replaces. */
  readonly previous?: Session | null;
  readonly isOffline: boolean;
}

const flowMs = 15 * 60_000;
/** Anyone can start a login, but the provider is asked for its metadata only this often. */
const discoveryMs = 5_000;

/** Imports the OIDC library on demand, so that a gateway without single sign-on never loads it. */
const loadOidc = (): Promise<typeof Oidc> => import('../../adapters/clients/oidc.ts');

export function ssoRoutes(context: LoginContext): Routes {
  const { directory, sessionCookie } = context;
  // The provider's redirect is a navigation from another site, which has no `Strict` cookies.
  const flowCookie = new SealedCookie<Flow>(context.key, 'flow', 'Lax');
  const providers = new WeakMap<OidcClient, () => Promise<Oidc.Provider>>();
  const callbackUrl = ({ publicUrl }: Visit): string => `${publicUrl}login/callback`;

  async function providerOf(client: OidcClient): Promise<Oidc.Provider> {
    const { discover } = await loadOidc();
    const provider = providers.get(client) ?? sharedResult(() => discover(client), discoveryMs);
    providers.set(client, provider);
    return provider();
  }

  /** Stores the profile. A returning user changes nothing but the grant, and so can log in while the infra etcd is down. */
  async function record(known: Logins, profile: SsoProfile): Promise<Logins> {
    const isUnchanged = (grant: SsoProfile['grant']): boolean =>
      JSON.stringify(recordSso(known, { ...profile, grant }, '')) === JSON.stringify(known);
    if (isUnchanged(profile.grant)) return known;
    const stored = directory.update((current) => recordSso(current, profile, randomSecret()));
    return isUnchanged(findAccount(known, ssoName(known, profile))?.sso?.grant) ? stored.catch(() => known) : stored;
  }

  /** Sends the browser to the provider. */
  async function begin(visit: Visit, login: Pick<Flow, 'next' | 'previous' | 'isOffline'>): Promise<void> {
    const { oidc } = visit.config;
    if (oidc === null) return showLogin(visit, 404, 'Single sign-on is not set up.');
    const { beginLogin, describeFailure } = await loadOidc();
    try {
      const { url, flow } = await beginLogin(await providerOf(oidc), oidc, callbackUrl(visit), login.isOffline);
      visit.setCookie(flowCookie, { ...login, ...flow, expiresMs: Date.now() + flowMs }, 'login');
      visit.redirect(url);
    } catch (error) {
      reportRefusal(context, visit, null, describeFailure(error));
      showLogin(visit, 502, 'The provider of single sign-on is not available. Passwords still work.');
    }
  }

  return {
    'GET login/sso': (visit) => begin(visit, { next: visit.next, previous: sessionCookie.read(visit.request), isOffline: true }),

    async 'GET login/callback'(visit) {
      const { oidc } = visit.config;
      const flow = flowCookie.read(visit.request);
      const refuse = (user: string | null, reason: string, message: string, detail?: string): void => {
        reportRefusal(context, visit, user, reason, detail);
        showLogin(visit, 403, message, flow?.next);
      };
      if (oidc === null || flow?.state !== visit.query.get('state'))
        return refuse(null, 'unknown state', 'This login has expired, or was started in another browser.');
      visit.setCookie(flowCookie, null, 'login');
      const { finishLogin, describeFailure, mayRefuseOfflineAccess } = await loadOidc();
      const result = await providerOf(oidc)
        .then((provider) => finishLogin(provider, oidc, new URL(`${callbackUrl(visit)}?${visit.query.toString()}`), flow))
        .catch((error: unknown) =>
          flow.isOffline && mayRefuseOfflineAccess(error)
            ? null
            : describeFailure(error, [oidc.clientSecret, visit.query.get('code') ?? '']),
        );
      if (result === null) return begin(visit, { ...flow, isOffline: false });
      if (typeof result === 'string') return refuse(null, result, "Single sign-on failed. The cluster's log has the reason.");
      const { profile, claims, refreshToken } = result;
      const noEmail = 'Your provider has sent no verified, valid email address.';
      if (profile === null) return refuse(null, 'no verified email', noEmail, claims);

      const known = directory.logins ?? visit.logins;
      const logins = await record(known, { ...profile, grant: grantOf(known, profile, refreshToken, Date.now()) });
      const name = ssoName(logins, profile);
      const account = findAccount(logins, name);
      const refusal = ssoRefusal(logins, profile);
      if (account === undefined || refusal !== null)
        return profile.proof === 'none' && oidc.allowed.allowsUnverified !== true
          ? refuse(null, 'no verified email', noEmail, `${refusal}; ${claims}`)
          : refuse(name, 'not allowed', `${name} has no access here.`, `${refusal}; ${claims}`);
      if (findAccount(known, name) === undefined) directory.report('user.changed', { user: name, change: 'added', detail: 'sso' });
      await startSession(context, visit, account, 'sso', flow.previous);
      // A browser would follow an HTTP redirect without the new cookie, because the navigation began on another site.
      visit.show(200, withoutToken(flow.next));
    },
  };
}
