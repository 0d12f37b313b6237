import { UsageError } from '../domain/errors.ts';
import { defaultRecheck, type OidcClient } from '../domain/logins/state.ts';
import type { Settings } from '../domain/settings.ts';
import type { LoginSettings } from '../domain/settings/topics/logins.ts';
import { durationMs } from '../domain/settings/units.ts';
import { readSecretFile } from './setting-files.ts';

export type SsoSettings = LoginSettings & Partial<Pick<Settings, 'egressProxy' | 'egressNoProxy'>>;

/**
 * Returns the OIDC client's configuration, or `null` without single sign-on.
 * @throws {UsageError} if the secret's file is unreadable, empty, or readable by others
 */
export function readOidcClient(settings: SsoSettings): OidcClient | null {
  const { logins, oidcIssuer: issuer, oidcClientId: clientId, oidcSecretFile: file, oidcEditors = [], oidcViewers = [] } = settings;
  if (logins !== true || issuer === undefined || clientId === undefined || file === undefined) return null;
  const clientSecret = readSecretFile(file, 'oidc-secret-file').trim();
  if (clientSecret === '') throw new UsageError(`oidc-secret-file: ${file} is empty`, { next: 'Write the client secret into it.' });
  return {
    issuer,
    clientId,
    clientSecret,
    allowed: { editors: oidcEditors, viewers: oidcViewers, allowsUnverified: settings.oidcAllowUnverified },
    groupsClaim: settings.oidcGroupsClaim,
    scopes: settings.oidcScopes,
    recheckMs: durationMs(settings.oidcRecheck ?? defaultRecheck) as number,
    proxy: settings.egressProxy === undefined ? undefined : { url: settings.egressProxy, bypass: settings.egressNoProxy ?? [] },
  };
}
