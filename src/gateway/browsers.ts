/** Browser security for the gateway: origin checks, cookie attributes, and removing the token from the URL. */
import type { IncomingMessage } from 'node:http';
import { endToEnd, type OriginalRequest } from './headers.ts';

/** Whether the request is a WebSocket handshake (RFC 6455, 4.2.1). Any other `Upgrade` is ignored, as RFC 9110, 7.8 permits. */
export function isHandshake({ method, httpVersion, headers }: IncomingMessage): boolean {
  return (
    method === 'GET' &&
    httpVersion === '1.1' &&
    headers.upgrade?.toLowerCase() === 'websocket' &&
    headers['sec-websocket-version'] === '13' &&
    // A body would be read as the first bytes of the WebSocket stream.
    headers['content-length'] === undefined &&
    headers['transfer-encoding'] === undefined &&
    /^[A-Za-z0-9+/]{22}==$/.test(headers['sec-websocket-key'] ?? '')
  );
}

/**
 * Whether the request comes from a page whose origin is neither Jupyter's nor allowed. Such a page may only link to Jupyter. `SameSite` is
 * not enough: browsers send the login cookie from all pages of the same site, which includes other ports of this machine.
 */
export function isForeign({ headers }: IncomingMessage, { protocol, host }: OriginalRequest, allowed: readonly string[]): boolean {
  const { origin, referer, 'sec-fetch-site': site, 'sec-fetch-mode': mode } = headers;
  // Scripts cannot set Sec-* headers, so this is the browser's own origin comparison, which holds behind any proxy.
  if (site === 'same-origin' || site === 'none') return false;
  if (origin === undefined && (site === undefined || mode === 'navigate')) return false;
  const from = origin ?? originOf(referer);
  return from === undefined || (from !== originOf(`${protocol}://${host}`) && !allowed.includes(from));
}

export const crossOriginMessage =
  'Pages of other origins may not use this Jupyter. --allow-origin allows one; --trusted-proxy names a proxy in front.\n';

function originOf(url: string | undefined): string | undefined {
  return url === undefined ? undefined : URL.parse(url)?.origin;
}

/** HSTS lasts as long as a login, so that a host that turns TLS off becomes reachable again after that time. */
export const strictTransport = ['Strict-Transport-Security', `max-age=${30 * 24 * 3600}`] as const;

/**
 * Returns the headers of Jupyter's response to forward. Cookies default to `SameSite=Strict`; over TLS, `Secure` and HSTS are added.
 *
 * @param isPage whether it answers a navigation. Back would show a stored page without asking, even after a logout.
 */
export function headersToBrowser(response: IncomingMessage, { protocol }: OriginalRequest, isPage = false): string[] {
  const isSecure = protocol === 'https';
  const headers = endToEnd(response, (name) => (isSecure && name === 'strict-transport-security') || (isPage && name === 'cache-control'));
  if (isPage) headers.push('Cache-Control', 'no-store');
  for (let k = 0; k < headers.length; k += 2)
    if (headers[k]?.toLowerCase() === 'set-cookie') headers[k + 1] = hardenedCookie(headers[k + 1] ?? '', isSecure);
  return isSecure ? [...headers, ...strictTransport] : headers;
}

function hardenedCookie(cookie: string, isSecure: boolean): string {
  const lacks = (attribute: RegExp): boolean => !attribute.test(cookie);
  return `${cookie}${lacks(/;\s*samesite\s*=/i) ? '; SameSite=Strict' : ''}${isSecure && lacks(/;\s*secure\s*(;|$)/i) ? '; Secure' : ''}`;
}

export function isNavigation({ method, headers }: IncomingMessage): boolean {
  // Browsers send Sec-Fetch-* headers only over TLS or to localhost, so `Accept` is the fallback.
  const mode = headers['sec-fetch-mode'] ?? (headers.accept?.startsWith('text/html') === true ? 'navigate' : 'none');
  return method === 'GET' && mode === 'navigate';
}

/** Whether a browser is navigating to a URL that contains a token. Other clients get Jupyter's response unchanged. */
export function isLogin(incoming: IncomingMessage): boolean {
  return isNavigation(incoming) && /\?(.*&)?token=/.test(incoming.url ?? '');
}

/** Returns the headers for the `withoutToken` page. Of Jupyter's response, only the cookies and HSTS are kept. */
export function loginHeaders(headers: readonly string[]): string[] {
  const kept = headers.flatMap((name, k) =>
    k % 2 === 0 && /^(set-cookie|strict-transport-security)$/i.test(name) ? [name, headers[k + 1] ?? ''] : [],
  );
  // `strict-origin` keeps the token out of the Referer header, even towards Jupyter, but still sends the origin, which Jupyter needs.
  return [...kept, 'Content-Type', 'text/html; charset=utf-8', 'Cache-Control', 'no-store', 'Referrer-Policy', 'strict-origin'];
}

/**
 * Returns a page that refreshes to the same URL without the token, which keeps it out of the address bar and the history. An HTTP redirect
 * would not work: after a cross-site link, browsers follow it without the new cookie, because that is `SameSite=Strict`.
 */
export function withoutToken(url: string): string {
  const [path = '', ...rest] = url.split('?');
  const query = (rest.length === 0 ? [] : rest.join('?').split('&')).filter((part) => !part.startsWith('token='));
  // A path with two leading slashes would be read as a URL of another host.
  const address = `${path.replace(/^[/\\]*/, '/')}${query.length === 0 ? '' : `?${query.join('&')}`}`;
  const escaped = address.replaceAll(/[^\w/?=%.~:@!$*+,-]/g, (character) => `&#${character.codePointAt(0)};`);
  return (
    `<!doctype html><meta charset="utf-8"><title>Jupyter</title><meta http-equiv="refresh" content="0;url=${escaped}"><a ` +
    `href="${escaped}">Jupyter</a>\n`
  );
}
