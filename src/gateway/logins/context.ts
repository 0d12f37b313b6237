/** What the gateway's pages share. */
import type { Account, Session } from '../../domain/logins/state.ts';
import { randomSecret } from '../../protocols/sealed-json.ts';
import type { SealedCookie } from './credentials.ts';
import type { Directory } from './directory.ts';
import type { Visit } from './visit.ts';

export const dayMs = 86_400_000;
const sessionMs = 14 * dayMs;

export interface LoginContext {
  readonly key: string;
  readonly directory: Directory;
  readonly sessionCookie: SealedCookie<Session>;
}

/** By method and path below the base URL, such as `GET login`. A handler may throw a `UsageError`, whose message the user sees. */
export type Routes = Readonly<Record<string, (visit: Visit) => void | Promise<void>>>;

export function startSession(context: LoginContext, visit: Visit, { name, stamp }: Account, method: 'password' | 'sso'): void {
  visit.setCookie(context.sessionCookie, { id: randomSecret().slice(0, 16), name, stamp, expiresMs: Date.now() + sessionMs });
  context.directory.report('login.accepted', { user: name, method, address: visit.address });
}

export function reportRefusal({ directory }: LoginContext, { address }: Visit, user: string | null, reason: string): void {
  directory.report('login.refused', { user, reason, address });
}
