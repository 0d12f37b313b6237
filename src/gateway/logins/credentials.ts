/** Finds a request's credentials, and removes them before it reaches Jupyter, where an editor's code could copy them. */
import type { IncomingMessage } from 'node:http';
import { tokenPrefix } from '../../protocols/login-keys.ts';
import { deriveKey, seal, unseal } from '../../protocols/sealed-json.ts';

/** Browsers send a hostname's cookies to all of its ports, so the cookies of other clusters are removed too. */
const cookiePrefix = 'regent-login-';
const ownCookie = new RegExp(`^(__Host-|__Secure-)?${cookiePrefix}`);
const inHeader = new RegExp(`^(?:token|bearer)\\s+(${tokenPrefix}.*)$`, 'i');
const inQuery = `token=${tokenPrefix}`;

function splitQuery(url: string): readonly [path: string, parameters: readonly string[]] {
  const at = url.indexOf('?');
  return at < 0 ? [url, []] : [url.slice(0, at), url.slice(at + 1).split('&')];
}

/** A personal or the operator's token, from where Jupyter's clients put theirs. */
export function tokenOf({ headers, url = '' }: IncomingMessage): string | undefined {
  const parameter = splitQuery(url)[1].find((each) => each.startsWith(inQuery));
  return inHeader.exec(headers.authorization ?? '')?.[1] ?? parameter?.slice('token='.length);
}

export function urlWithout(url: string, parameterStart = inQuery): string {
  if (!url.includes(parameterStart)) return url;
  const [path, parameters] = splitQuery(url);
  const kept = parameters.filter((each) => !each.startsWith(parameterStart));
  return kept.length === 0 ? path : `${path}?${kept.join('&')}`;
}

/**
 * Removes the gateway's cookies and tokens from the headers.
 * @param headers alternating names and values
 */
export function withoutCredentials(headers: readonly string[]): string[] {
  const kept: string[] = [];
  for (let k = 0; k < headers.length; k += 2) {
    const name = headers[k] ?? '';
    const value = headers[k + 1] ?? '';
    const kind = name.toLowerCase();
    if (kind === 'cookie') {
      const others = value.split(/\s*;\s*/).filter((pair) => !ownCookie.test(pair));
      if (others.length > 0) kept.push(name, others.join('; '));
    } else if (kind !== 'authorization' || !inHeader.test(value)) kept.push(name, kind === 'referer' ? urlWithout(value) : value);
  }
  return kept;
}

/**
 * A cookie whose value is sealed, and which expires on the server too. Under TLS its name has a prefix, which keeps other hosts or plain
 * HTTP from setting it (RFC 6265bis, 4.1.3). The value opens only under its own prefix, so it cannot be planted under a weaker one.
 */
export class SealedCookie<T extends { readonly expiresMs: number }> {
  readonly #key: string;
  readonly #purpose: string;
  readonly #name: string;
  readonly #sameSite: string;

  constructor(loginKey: string, purpose: string, sameSite: 'Strict' | 'Lax' = 'Strict') {
    this.#key = loginKey;
    this.#purpose = purpose;
    this.#name = `${cookiePrefix}${purpose}-${deriveKey(loginKey, 'cookie name').slice(0, 8)}`;
    this.#sameSite = sameSite;
  }

  read({ headers }: IncomingMessage): T | null {
    const pairs = headers.cookie?.split(/\s*;\s*/) ?? [];
    for (const prefix of ['__Host-', '__Secure-', '']) {
      const start = `${prefix}${this.#name}=`;
      const text = pairs.findLast((each) => each.startsWith(start))?.slice(start.length);
      const value = text === undefined ? null : unseal<T>(this.#key, prefix + this.#purpose, text);
      if (value !== null && Date.now() < value.expiresMs) return value;
    }
    return null;
  }

  /** Returns the values of the `Set-Cookie` headers. `null` deletes the cookie. */
  headers(value: T | null, path: string, isSecure: boolean): string[] {
    const line = (prefix: string, content: T | null): string => {
      const text = content === null ? '' : seal(this.#key, prefix + this.#purpose, content);
      const seconds = content === null ? 0 : Math.round((content.expiresMs - Date.now()) / 1_000);
      return `${prefix}${this.#name}=${text}; Path=${path}; Max-Age=${seconds}; HttpOnly; SameSite=${this.#sameSite}`;
    };
    if (!isSecure) return [line('', value)];
    // `read` also accepts the cookie without a prefix, so it must not outlast this one.
    return [line(path === '/' ? '__Host-' : '__Secure-', value), line('', null)].map((each) => `${each}; Secure`);
  }
}
