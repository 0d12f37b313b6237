/** An HTTP client with a cookie jar. It sends paths exactly as they are given, and follows no redirect. */
import assert from 'node:assert/strict';
import { WebSocket } from 'ws';
import { ask, type Answer } from '../../../contract/gateway/fixtures.ts';

export const password = 'correct horse battery';

export class Client {
  readonly cookies: Map<string, string>;
  readonly port: number;
  readonly base: string;
  /** Sent with every request. */
  headers: Record<string, string> = {};
  address = '127.0.0.1';

  constructor(port: number, base = '/', cookies: Iterable<[string, string]> = []) {
    this.port = port;
    this.base = base;
    this.cookies = new Map(cookies);
  }

  /** A client with a copy of these cookies, by default for the same gateway. */
  copy(port = this.port): Client {
    return Object.assign(new Client(port, this.base, this.cookies), { headers: { ...this.headers } });
  }

  /** A client that has only this token. */
  withToken(token: string): Client {
    return Object.assign(new Client(this.port, this.base), { headers: { authorization: `token ${token}` } });
  }

  get cookieHeader(): string {
    // Jupyter only compares the XSRF cookie with the header.
    return [...new Map([...this.cookies, ['_xsrf', 'abcd']])].map(([name, value]) => `${name}=${value}`).join('; ');
  }

  /** @param path relative to the base URL, unless it starts with a slash */
  async send(method: string, path: string, body?: string | object, headers: Record<string, string> = {}): Promise<Answer> {
    const text = typeof body === 'object' ? JSON.stringify(body) : body;
    const length = text === undefined ? {} : { 'content-length': String(Buffer.byteLength(text)) };
    const answer = await ask(this.port, path.startsWith('/') ? path : this.base + path, {
      method,
      localAddress: this.address,
      timeoutMs: 120_000,
      headers: { cookie: this.cookieHeader, 'x-xsrftoken': 'abcd', ...length, ...this.headers, ...headers },
      ...(text !== undefined && { body: text }),
    });
    for (const line of answer.headers['set-cookie'] ?? []) {
      const [, name = '', value = ''] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
      if (value === '') this.cookies.delete(name);
      else this.cookies.set(name, value);
    }
    return answer;
  }

  get(path: string, headers?: Record<string, string>): Promise<Answer> {
    return this.send('GET', path, undefined, headers);
  }

  post(path: string, fields: Record<string, string>, headers: Record<string, string> = {}): Promise<Answer> {
    const form = { 'content-type': 'application/x-www-form-urlencoded', ...headers };
    return this.send('POST', path, new URLSearchParams(fields).toString(), form);
  }

  async json(method: string, path: string, body?: object) {
    const answer = await this.send(method, path, body);
    assert.ok(answer.status < 300, `${method} ${path}: ${answer.status} ${answer.body}`);
    return JSON.parse(answer.body || 'null');
  }

  save(path: string, content: string): Promise<unknown> {
    return this.json('PUT', `api/contents/${path}`, { type: 'file', format: 'text', content });
  }

  /** The name under which Jupyter knows this client; `null` if it is refused. */
  async name(): Promise<string | null> {
    const { status, body } = await this.get('api/me');
    assert.ok(status === 200 || status === 403, `${status} ${body}`);
    return status === 200 ? (JSON.parse(body) as { identity: { username: string } }).identity.username : null;
  }

  logIn(name: string, given = password, headers: Record<string, string> = {}): Promise<Answer> {
    return this.post('login', { name, password: given }, headers);
  }

  accept(link: string, given = password): Promise<Answer> {
    return this.post(pathOf(link), { password: given });
  }

  async createToken(name: string, role = 'editor'): Promise<string> {
    const { body } = await this.post('login/account', { name, role, days: '1' });
    return /<code>(.*?)<\/code>/.exec(body)?.[1] ?? assert.fail(body);
  }

  socketUrl(path: string): string {
    return `ws://127.0.0.1:${this.port}${this.base}${path}`;
  }

  /** Resolves to `null` if the handshake is refused. */
  connect(path: string): Promise<WebSocket | null> {
    const socket = new WebSocket(this.socketUrl(path), { headers: { cookie: this.cookieHeader, ...this.headers } });
    return new Promise((resolve) => socket.on('open', () => resolve(socket)).on('error', () => resolve(null)));
  }
}

export function pathOf(url: string): string {
  const { pathname, search } = new URL(url);
  return pathname + search;
}
