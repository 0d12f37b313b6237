/** One request for a page of the gateway, and its response. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { isIP } from 'node:net';
import { UsageError } from '../../domain/errors.ts';
import type { LoginConfig, Logins } from '../../domain/logins/state.ts';
import { readAtMost } from '../../util/streams.ts';
import { isForeign, strictTransport } from '../browsers.ts';
import type { OriginalRequest } from '../headers.ts';
import type { SealedCookie } from './credentials.ts';
import { scriptSource, type Page } from './pages.ts';

const maxFormBytes = 8_192;

const pageHeaders = {
  'Content-Type': 'text/html; charset=utf-8',
  'Cache-Control': 'no-store',
  'Content-Security-Policy':
    `default-src 'none'; script-src ${scriptSource}; ` +
    "style-src 'unsafe-inline'; img-src data:; form-action 'self'; frame-ancestors 'none'",
  // A notebook's script that opens one of these pages gets no access to its window.
  'Cross-Origin-Opener-Policy': 'same-origin',
  // An invitation's secret is in the URL. `no-referrer` would also hide the origin of a form.
  'Referrer-Policy': 'strict-origin',
  'X-Content-Type-Options': 'nosniff',
};

/** Returns a path below the base URL, so that a link to the login page cannot send the user to another site. */
export function safeNext(next: string | null, baseUrl: string): string {
  const origin = 'http://gateway.invalid';
  const url = next?.startsWith('/') === true && next.length <= 2_000 ? URL.parse(next, origin) : null;
  const isSafe = url?.origin === origin && url.pathname.startsWith(baseUrl) && !url.pathname.startsWith('//');
  // Regent prints the URL of JupyterLab, but the base URL leads each role to its own start page.
  return isSafe && next !== `${baseUrl}lab` ? url.pathname + url.search : baseUrl;
}

export class Visit {
  readonly request: IncomingMessage;
  /** As they were when the request arrived. */
  readonly logins: Logins;
  readonly config: LoginConfig;
  readonly query: URLSearchParams;
  readonly #response: ServerResponse;
  readonly #original: OriginalRequest;
  readonly #clusterName: string;

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    original: OriginalRequest,
    logins: Logins,
    config: LoginConfig,
    clusterName: string,
  ) {
    this.request = request;
    this.logins = logins;
    this.config = config;
    this.query = new URLSearchParams(/\?(.*)/s.exec(request.url ?? '')?.[1]);
    this.#response = response;
    this.#original = original;
    this.#clusterName = clusterName;
  }

  /** The base URL as the browser sees it. */
  get publicUrl(): string {
    return `${this.#original.protocol}://${this.#original.host}${this.config.baseUrl}`;
  }

  get next(): string {
    return safeNext(this.query.get('next'), this.config.baseUrl);
  }

  /** The client's address. A trusted proxy appends it to X-Forwarded-For, whose earlier entries are the client's own claim. */
  get address(): string {
    const { headersDistinct, socket } = this.request;
    const forwarded = headersDistinct['x-forwarded-for']?.at(-1)?.split(',').at(-1)?.trim() ?? '';
    return this.#original.isFromTrustedProxy && isIP(forwarded) !== 0 ? forwarded : (socket.remoteAddress ?? '');
  }

  /** Whether the request is a page navigation that no other origin has caused, not even an allowed one. */
  get isOwnNavigation(): boolean {
    const { 'sec-fetch-site': site = 'none', 'sec-fetch-dest': destination = 'document' } = this.request.headers;
    return ['none', 'same-origin'].includes(site) && destination === 'document' && !isForeign(this.request, this.#original, []);
  }

  async form(): Promise<URLSearchParams> {
    return new URLSearchParams(String(await readAtMost(this.request, maxFormBytes, () => new UsageError('The form is too large.'))));
  }

  setCookie<T extends { readonly expiresMs: number }>(cookie: SealedCookie<T>, value: T | null, path = ''): void {
    this.#response.appendHeader('Set-Cookie', cookie.headers(value, this.config.baseUrl + path, this.#original.protocol === 'https'));
  }

  show(status: number, body: Page | string, headers: Readonly<Record<string, string>> = {}): void {
    if (this.#original.protocol === 'https') this.#response.setHeader(...strictTransport);
    // Closing the connection avoids waiting for the rest of an upload.
    const isUploading = !this.request.complete && !['GET', 'HEAD'].includes(this.request.method ?? '');
    const text = typeof body === 'string' ? body : body(this.#clusterName);
    this.#response.writeHead(status, { ...pageHeaders, ...(isUploading && { Connection: 'close' }), ...headers }).end(text);
  }

  redirect(location: string): void {
    this.show(303, '', { Location: location });
  }

  /** Sends an error in Jupyter's own format, which its clients show. */
  refuse(status: number, message: string): void {
    this.show(status, JSON.stringify({ message }), { 'Content-Type': 'application/json' });
  }
}
