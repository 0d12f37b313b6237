/** Opens links from a mail, a chat or a colleague for a user who is logged in, although the cookies are `SameSite=Strict`. */
import type { IncomingMessage } from 'node:http';
import { isNavigation } from '../browsers.ts';
import { userOf, type LoginContext } from './context.ts';
import { openingPage } from './pages.ts';
import type { Visit } from './visit.ts';

/** Another site can make a browser open these paths. A dashboard, an API route or a parameter of JupyterLab could change something. */
const linkable = /^((files\/|reports([/?]|$)).*|((lab|doc)(\/workspaces\/[\w-]+)?(\/tree\/[^?]*)?)?)$/;

export const isTopLevel = (request: IncomingMessage): boolean =>
  isNavigation(request) && (request.headers['sec-fetch-dest'] ?? 'document') === 'document';

/**
 * Answers a request for the login page that a link from another site has caused, and returns whether it did. The browser withholds the
 * cookie at first, but sends it when a page of this site asks again.
 */
export function followLink(context: LoginContext, visit: Visit): boolean {
  const { request, query, next, config } = visit;
  if (!query.has('next') || !isTopLevel(request) || !linkable.test(next.slice(config.baseUrl.length))) return false;
  if (query.has('again')) {
    if (userOf(context, visit, visit.logins) === null) return false;
    visit.redirect(next);
    return true;
  }
  // Without TLS, browsers do not say where a navigation comes from.
  if ((request.headers['sec-fetch-site'] ?? 'cross-site') !== 'cross-site') return false;
  const url = `${config.baseUrl}login?next=${encodeURIComponent(next)}&again`;
  visit.show(200, openingPage(config.baseUrl, url), { Refresh: `0;url=${url}` });
  return true;
}

/** Replaces the Referer among alternating names and values. Jupyter serves a file without its XSRF token only to its own pages. */
export function withReferer(headers: readonly string[], referer: string): string[] {
  return [...headers.filter((_, k) => headers[k - (k % 2)]?.toLowerCase() !== 'referer'), 'Referer', referer];
}
