/**
 * Authenticates every request while logins are on, and tells Jupyter who sent it. Jupyter decides what that role may do, because only its
 * router knows which handler a path leads to.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { UsageError, errorMessageOf } from '../../domain/errors.ts';
import { identify, type Credential, type Identity, type Session } from '../../domain/logins/state.ts';
import { identityKeyFrom } from '../../protocols/login-keys.ts';
import { deriveKey, digestOf } from '../../protocols/sealed-json.ts';
import { waitUntil } from '../../util/wait.ts';
import { isHandshake, isNavigation } from '../browsers.ts';
import { identityHeader, type Admission, type OriginalRequest } from '../headers.ts';
import { accountRoutes } from './account-routes.ts';
import type { LoginContext, Routes } from './context.ts';
import { SealedCookie, tokenOf, urlWithout, withoutCredentials } from './credentials.ts';
import { Directory, type DirectoryOptions } from './directory.ts';
import { isTopLevel, withReferer } from './links.ts';
import { problemPage } from './pages.ts';
import { passwordRoutes } from './password-routes.ts';
import { ssoRoutes } from './sso-routes.ts';
import { Visit } from './visit.ts';

export interface GateOptions extends DirectoryOptions {
  /** How long a request waits for the accounts after the start. */
  readonly waitMs: number;
}

const expiryCheckMs = 1_000;

/** The pages and cookies under one login key. */
interface Site extends LoginContext {
  readonly routes: ReadonlyMap<string, Routes[string]>;
}

function siteOf(directory: Directory): Site {
  const context = { key: directory.key, directory, sessionCookie: new SealedCookie<Session>(directory.key, 'session') };
  return { ...context, routes: new Map(Object.entries({ ...passwordRoutes(context), ...ssoRoutes(context), ...accountRoutes(context) })) };
}

export class Gate {
  readonly directory: Directory;
  readonly #options: GateOptions;
  readonly #identityKey: string;
  #site: Site;
  /** The requests in progress and the WebSockets. */
  readonly #open = new Set<{ readonly socket: Socket; readonly credential: Credential; readonly identity: Identity }>();

  constructor(options: GateOptions) {
    this.#options = options;
    this.#identityKey = identityKeyFrom(options.key);
    this.directory = new Directory(options);
    this.#site = siteOf(this.directory);
    this.directory.onChange = () => {
      if (this.#site.key !== this.directory.key) this.#site = siteOf(this.directory);
      this.#closeRevoked();
    };
    setInterval(() => this.#closeRevoked(), expiryCheckMs).unref();
  }

  get hasAccounts(): boolean {
    return this.directory.logins?.config != null;
  }

  /** Authenticates a request, and resolves to its admission. Resolves to `null` if it has answered the request itself. */
  async admit(request: IncomingMessage, response: ServerResponse, original: OriginalRequest): Promise<Admission | null> {
    if (!this.hasAccounts) await waitUntil(() => this.hasAccounts || response.destroyed, this.#options.waitMs, 50);
    const { logins } = this.directory;
    if (logins?.config == null) {
      response.writeHead(503, { 'Content-Type': 'text/plain; charset=utf-8', 'Retry-After': '1', Connection: 'close' });
      response.end('Jupyter is unavailable: the gateway has not received the accounts. Try again in a moment.\n');
      return null;
    }
    const { config } = logins;
    const { method, url = '', headers } = request;
    const visit = (): Visit => new Visit(request, response, original, logins, config, this.#options.clusterName);
    // Any other spelling of these paths is an ordinary request, which needs a credential.
    const route = url.startsWith(config.baseUrl) ? `${method} ${url.slice(config.baseUrl.length).split('?', 1)[0]}` : '';
    const page = this.#site.routes.get(route);
    if (page !== undefined) return this.#servePage(page, visit()).then(() => null);

    const credential = this.#credentialOf(request);
    const identity = credential && identify(logins, credential, Date.now());
    // An editor's service worker would stay in other users' browsers after a removal, and could read their passwords.
    if (headers['service-worker'] !== undefined) visit().refuse(403, 'Service workers are not allowed while logins are on.');
    else if (credential !== null && identity !== null) {
      const entry = { socket: request.socket, credential, identity };
      this.#open.add(entry);
      if (!isHandshake(request)) response.once('close', () => this.#open.delete(entry));
      const admission = this.#admission(url, identity);
      if (!route.startsWith('GET files/') || !isTopLevel(request)) return admission;
      return { ...admission, headers: (sent) => withReferer(admission.headers(sent), visit().publicUrl) };
      // Jupyter's version is public: health probes and VS Code ask for it.
    } else if (route === 'GET api') return this.#admission(url, null);
    else if (method === 'OPTIONS' && headers.origin !== undefined) allowPreflight(visit(), headers.origin);
    else if (isNavigation(request)) visit().redirect(`${config.baseUrl}login?next=${encodeURIComponent(urlWithout(url, 'token='))}`);
    else visit().refuse(403, `Log in, or use a personal token from ${config.baseUrl}login/account.`);
    return null;
  }

  #credentialOf(request: IncomingMessage): Credential | null {
    const token = tokenOf(request);
    if (token !== undefined) return { tokenDigest: digestOf(token) };
    const session = this.#site.sessionCookie.read(request);
    return session && { session };
  }

  /** Builds an admission that replaces the credentials with the identity header, which regent_jupyter/logins/identity.py reads. */
  #admission(url: string, identity: Identity | null): Admission {
    const claim = identity && `${identity.name} ${identity.role} ${identity.via}`;
    const added = claim === null ? [] : [identityHeader, `${claim} ${deriveKey(this.#identityKey, claim)}`];
    return { url: urlWithout(url), headers: (headers) => [...withoutCredentials(headers), ...added] };
  }

  async #servePage(page: Routes[string], visit: Visit): Promise<void> {
    const fail = (status: number, problem: string): void => visit.show(status, problemPage(visit.config.baseUrl, problem));
    if (visit.request.method === 'POST' && !visit.isOwnNavigation) return fail(403, 'This form was not sent from its own page.');
    try {
      await page(visit);
    } catch (error) {
      if (error instanceof UsageError) return fail(400, error.message);
      if (!visit.request.socket.destroyed) this.#options.log('cannot change the accounts', { error: errorMessageOf(error) });
      fail(503, 'The accounts cannot be changed at the moment. Try again later.');
    }
  }

  /** Closes the connections whose credential is no longer valid, or whose user's role has changed. */
  #closeRevoked(): void {
    const { logins } = this.directory;
    for (const entry of this.#open) {
      if (logins === null || identify(logins, entry.credential, Date.now())?.role !== entry.identity.role) entry.socket.destroy();
      if (entry.socket.destroyed) this.#open.delete(entry);
    }
  }
}

/** Accepts a CORS preflight, which has no credentials. The proxy has already refused every origin that is not allowed. */
function allowPreflight(visit: Visit, origin: string): void {
  const headers = {
    'Access-Control-Allow-Origin': origin,
    'Access-Control-Allow-Credentials': 'true',
    'Access-Control-Allow-Headers': 'accept, content-type, authorization, x-xsrftoken',
    'Access-Control-Allow-Methods': 'GET, PUT, POST, PATCH, DELETE',
  };
  visit.show(204, '', headers);
}
