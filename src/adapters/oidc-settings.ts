import { UsageError } from '../domain/errors.ts';
import type { OidcClient } from '../domain/logins/state.ts';
import type { LoginSettings } from '../domain/settings/topics/logins.ts';
import { readSecretFile } from './setting-files.ts';

/** `null` without single sign-on. @throws {UsageError} if the secret's file is unreadable, empty, or readable by others */
export function readOidcClient(settings: LoginSettings): OidcClient | null {
  const { logins, oidcIssuer: issuer, oidcClientId: clientId, oidcSecretFile: file, oidcEditors = [], oidcViewers = [] } = settings;
  if (logins !== true || issuer === undefined || clientId === undefined || file === undefined) return null;
  const clientSecret = readSecretFile(file, 'oidc-secret-file').trim();
  if (clientSecret === '') throw new UsageError(`oidc-secret-file: ${file} is empty`, { next: 'Write the client secret into it.' });
  return { issuer, clientId, clientSecret, allowed: { editors: oidcEditors, viewers: oidcViewers } };
}
