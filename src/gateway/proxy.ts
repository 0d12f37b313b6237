/**
 * The HTTP and WebSocket proxy to the routed Jupyter. Every upstream connection belongs to an epoch, and is destroyed before the gateway
 * confirms the end of that epoch. While the route is closed, requests are queued for a bounded time.
 */
import {
  Agent,
  createServer,
  request as httpRequest,
  ServerResponse,
  STATUS_CODES,
  type ClientRequest,
  type IncomingMessage,
  type Server,
  type ServerOptions,
} from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import { Transform, type Duplex } from 'node:stream';
import type { JupyterRoute, OpenRoute as Target } from '../domain/jupyter/jupyter-route.ts';
import { isProofFor } from '../domain/jupyter/lease-proof.ts';
import { readinessPath, unready } from '../domain/monitoring/readiness.ts';
import type { TlsFiles, TlsPair } from '../util/tls-files.ts';
import {
  crossOriginMessage,
  headersToBrowser,
  isForeign,
  isHandshake,
  isLogin,
  isNavigation,
  loginHeaders,
  withoutToken,
} from './browsers.ts';
import { Connections, isBufferFull, type ConnectionLimits } from './connections.ts';
import { forwardRest, ignoreWriteErrors } from './departure.ts';
import { Exchanges, type Exchange } from './exchanges.ts';
import {
  respondOnSocket,
  originalRequestOf,
  endToEnd,
  headersToJupyter,
  headLength,
  headOf,
  maxHeadBytes,
  noHost,
  refusalOf,
  tooLarge,
  type OriginalRequest,
} from './headers.ts';
import { requestLeaseProof } from './lease-proof.ts';
import type { Gate } from './logins/gate.ts';
import { createReadinessProbe, type ReadinessProbe } from './readiness.ts';

export interface ProxyOptions {
  readonly waitMs: number;
  readonly maxWaiting: number;
  /** How long a client may stall, either sending its request or reading the response. */
  readonly idleMs: number;
  readonly connections: Omit<ConnectionLimits, 'isExempt'>;
  /** `null` for HTTP without TLS. */
  readonly tls: Pick<TlsFiles, 'pair' | 'expiresMs'> | null;
  /** Origins other than Jupyter's own whose pages may send requests to it. */
  readonly origins: readonly string[];
  readonly isTrustedProxy: (address: string) => boolean;
  readonly route: () => JupyterRoute;
  readonly isFailsafe: () => boolean;
  /** Absent while logins are off. */
  readonly gate?: Pick<Gate, 'admit' | 'hasAccounts'> | undefined;
}

const connectTimeoutMs = 1_000;
/** The deadline from accepting a connection to completing its TLS handshake. */
const handshakeTimeoutMs = 10_000;
const unavailableMessage = 'Jupyter is unavailable: the cluster has no serving leader. Try again in a moment.\n';
/** Safe methods. A request without a body that uses one can be retried (RFC 9110, 9.2.2). */
const repeatable = new Set(['GET', 'HEAD', 'OPTIONS']);

export class Proxy {
  readonly server: Server | SecureServer;
  readonly readiness: ReadinessProbe;
  /** Completed responses by status class. */
  readonly responses: Record<string, number> = { '2xx': 0, '3xx': 0, '4xx': 0, '5xx': 0 };
  readonly #options: ProxyOptions;
  readonly #waiting = new Set<() => void>();
  readonly #open = new Exchanges();
  readonly #connections: Connections;
  readonly #refused = new WeakSet<Duplex>();
  #agent = new Agent({ keepAlive: true });

  constructor(options: ProxyOptions) {
    this.#options = options;
    const probe = createReadinessProbe(options.route, () => options.tls?.expiresMs);
    this.readiness = async (scope) => (options.gate?.hasAccounts === false ? unready('no_accounts') : probe(scope));
    this.#connections = new Connections({ ...options.connections, isExempt: options.isTrustedProxy });
    const serverOptions: ServerOptions = {
      maxHeaderSize: maxHeadBytes,
      // `rejectionOf` rejects a missing Host instead, with an explanatory message.
      requireHostHeader: false,
      shouldUpgradeCallback: isHandshake,
      headersTimeout: options.idleMs,
      // Notebooks may be large and clients slow, so a request has an idle timeout but no overall deadline.
      requestTimeout: 0,
      connectionsCheckingInterval: Math.min(options.idleMs, 5_000),
      // Longer than clients keep idle connections, because closing one just as it is reused would fail a request.
      keepAliveTimeout: 75_000,
    };
    const serve = (request: IncomingMessage, response: ServerResponse): void => void this.#serve(request, response);
    this.server =
      options.tls === null
        ? createServer(serverOptions, serve)
        : createSecureServer({ ...serverOptions, ...options.tls.pair, handshakeTimeout: handshakeTimeoutMs }, serve);
    this.server.timeout = options.idleMs;
    this.server.on('connection', (socket) => this.#connections.admit(socket));
    this.server.on('timeout', (socket) => {
      if (this.#connections.awaitsClient(socket)) socket.destroy();
      // The connection is waiting for Jupyter, so the delay does not count against the client.
      else socket.setTimeout(options.idleMs);
    });
    this.server.on('upgrade', (request, socket, head) => {
      socket.on('error', () => socket.destroy());
      if (head.length > 0) socket.unshift(head);
      const response = new ServerResponse(request);
      response.shouldKeepAlive = false;
      response.assignSocket(request.socket);
      response.on('finish', () => socket.end());
      void this.#serve(request, response);
    });
    this.server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
      if (this.#refused.has(socket)) return;
      this.#refused.add(socket);
      const answer = this.#connections.responseOn(socket);
      // If a response is in progress, the client would read an error response as part of it.
      if (!socket.writable || error.code === 'ECONNRESET' || (answer?.headersSent === true && !answer.writableFinished)) socket.destroy();
      else respondOnSocket(socket, ...refusalOf(error.code, options.tls !== null));
    });
  }

  /** Replaces the certificate for new connections; open ones are not affected. */
  renew(tls: TlsPair): void {
    if ('setSecureContext' in this.server) this.server.setSecureContext({ ...tls });
  }

  get connections(): number {
    return this.#connections.size;
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  /** Holds new requests until `moved`. Resolves when the requests that the next Jupyter cannot take over have finished. */
  drain(): Promise<void> {
    return this.#open.drain();
  }

  /**
   * Destroys all connections to the previous Jupyter and, if the route is open, wakes the queued requests. Call after each route change.
   */
  moved(): void {
    this.#open.destroyAll();
    this.#agent.destroy();
    this.#agent = new Agent({ keepAlive: true });
    if (this.#target() !== null) for (const wake of this.#waiting) wake();
  }

  #target(): Target | null {
    const route = this.#options.route();
    return route.container === null ? null : route;
  }

  /** Waits for an open route that is not draining. Resolves to `null` at the deadline, if the client is gone or if the queue is full. */
  async #awaitRoute(endMs: number, isGone: () => boolean): Promise<Target | null> {
    for (;;) {
      const target = this.#target();
      if (target !== null && !this.#open.isDraining) return target;
      const leftMs = endMs - performance.now();
      if (leftMs <= 0 || isGone() || this.#waiting.size >= this.#options.maxWaiting) return null;
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          clearTimeout(timer);
          this.#waiting.delete(wake);
          resolve();
        };
        const timer = setTimeout(wake, leftMs);
        this.#waiting.add(wake);
      });
    }
  }

  async #serve(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    this.#connections.serves(incoming.socket, outgoing);
    if (incoming.url === '/.regent/health') {
      const { epoch, container } = this.#options.route();
      const body = JSON.stringify({ epoch, container, state: container === null ? 'closed' : 'open', waiting: this.waiting });
      outgoing.writeHead(200, { 'content-type': 'application/json' });
      outgoing.end(body);
      return;
    }
    if (incoming.url?.split('?', 1)[0] === readinessPath) {
      const query = new URLSearchParams(incoming.url.slice(readinessPath.length));
      const readiness = await this.readiness(query.get('scope') === 'gateway' ? 'gateway' : 'cluster');
      outgoing.writeHead(readiness.ready ? 200 : 503, { 'content-type': 'application/json', 'cache-control': 'no-store' });
      outgoing.end(JSON.stringify(readiness));
      return;
    }
    outgoing.once('finish', () => {
      const statusClass = `${Math.floor(outgoing.statusCode / 100)}xx`;
      this.responses[statusClass] = (this.responses[statusClass] ?? 0) + 1;
    });
    let original = originalRequestOf(incoming, this.#options.isTrustedProxy);
    const rejection = rejectionOf(incoming, original, this.#options.origins);
    if (rejection !== null) return refuse(incoming, outgoing, ...rejection);
    if (this.#options.gate !== undefined) {
      const admission = await this.#options.gate.admit(incoming, outgoing, original);
      if (admission === null) return;
      original = { ...original, admission };
    }
    const hasBody =
      incoming.headers['content-length'] !== undefined
        ? incoming.headers['content-length'] !== '0'
        : incoming.headers['transfer-encoding'] !== undefined;
    if (hasBody) await bodyBuffered(incoming);
    const endMs = performance.now() + this.#options.waitMs;
    for (;;) {
      const target = await this.#awaitRoute(endMs, () => outgoing.destroyed);
      if (outgoing.destroyed) return;
      if (target === null) return refuse(incoming, outgoing, 503, unavailableMessage);
      const outcome = await this.#forward(incoming, outgoing, target, original, hasBody);
      if (outcome === 'done') return;
      const isRepeatable = outcome === 'unsent' || canRepeat(incoming, hasBody);
      if (!isRepeatable || performance.now() >= endMs)
        return refuse(incoming, outgoing, 502, 'Jupyter stopped before it answered this request.\n');
      // The route is unchanged, but its Jupyter may be about to fail over. Pause briefly before trying it again.
      if (this.#target()?.epoch === target.epoch && !this.#open.isDraining) await new Promise((resolve) => setTimeout(resolve, 25));
    }
  }

  /**
   * Forwards a request to Jupyter once. `done`: Jupyter responded. `unsent`: no byte was sent. `unanswered`: the request was sent but got
   * no response.
   */
  #forward(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    target: Target,
    original: OriginalRequest,
    hasBody: boolean,
  ): Promise<'done' | 'unsent' | 'unanswered'> {
    return new Promise((resolve) => {
      let isConnected = false;
      let settled = false;
      const settle = (outcome: 'done' | 'unsent' | 'unanswered'): void => {
        settled = true;
        resolve(outcome);
      };
      const upstream: ClientRequest = httpRequest({
        host: target.address,
        port: target.port,
        maxHeaderSize: maxHeadBytes,
        method: incoming.method,
        path: original.admission?.url ?? incoming.url,
        headers: sentHeaders(incoming, original),
        agent: this.#agent,
      });
      // A response may finish before the request body does, so the exchange belongs to this epoch until the upstream request closes.
      const exchange: Exchange = {
        onDrain: () => (!isConnected || (canRepeat(incoming, hasBody) && !outgoing.headersSent) ? 'retry' : 'finish'),
        destroy: (): void => {
          upstream.destroy();
          if (settled && !incoming.complete) incoming.socket.destroy();
        },
      };
      this.#open.add(exchange);
      const connectDeadline = setTimeout(() => upstream.destroy(new Error('not connected in time')), connectTimeoutMs);
      upstream.on('socket', (socket) => {
        const connected = (): void => {
          clearTimeout(connectDeadline);
          if (this.#target()?.epoch !== target.epoch) {
            upstream.destroy();
            return;
          }
          isConnected = true;
          if (hasBody)
            incoming
              .pipe(this.#whileRouted(target, incoming.socket))
              .on('error', () => upstream.destroy())
              .pipe(upstream);
          else upstream.end();
        };
        // A container keeps its address for life, so a proof requested now shows who accepted this connection.
        const verify = async (): Promise<void> => {
          clearTimeout(connectDeadline);
          if (isProofFor(target, await requestLeaseProof(target)) && !settled && !upstream.destroyed) connected();
          else upstream.destroy();
        };
        if (socket.connecting) socket.once('connect', () => (this.#options.isFailsafe() ? void verify() : connected()));
        else connected();
      });
      upstream.on('response', (answer) => {
        settle('done');
        const { statusCode = 502, statusMessage } = answer;
        const headers = headersToBrowser(answer, original, isNavigation(incoming));
        try {
          // Jupyter sets this header if the token in the URL is a dashboard's own.
          if (isLogin(incoming) && statusCode < 400 && answer.headers['x-regent-keep-query'] === undefined) {
            outgoing.writeHead(200, loginHeaders(headers)).end(withoutToken(incoming.url ?? '/'));
            answer.destroy();
            return;
          }
          outgoing.writeHead(statusCode, statusMessage, headers);
        } catch {
          // Node rejected Jupyter's status line or a header as invalid HTTP.
          answer.destroy();
          refuse(incoming, outgoing, 502, 'Jupyter sent an invalid HTTP response.\n');
          return;
        }
        answer.pipe(outgoing);
        outgoing.on('drain', () => this.#connections.heard(incoming.socket));
        answer.on('close', () => {
          // Abort the client's connection, so that a truncated response does not look complete.
          if (!answer.complete) outgoing.destroy();
        });
      });
      upstream.on('upgrade', (answer, socket, head) => {
        this.#tunnel(answer, outgoing, socket, head, target);
        settle('done');
      });
      const failed = (): void => {
        clearTimeout(connectDeadline);
        if (hasBody) incoming.unpipe();
        settle(isConnected ? 'unanswered' : 'unsent');
      };
      upstream.on('error', failed);
      upstream.on('close', () => {
        this.#open.delete(exchange);
        failed();
      });
      const gone = (): void => {
        if (!outgoing.writableFinished) upstream.destroy();
      };
      outgoing.once('close', gone);
      upstream.once('close', () => outgoing.off('close', gone));
    });
  }

  /** Pipes bytes in both directions after Jupyter has accepted a WebSocket upgrade. */
  #tunnel(answer: IncomingMessage, outgoing: ServerResponse, upstream: Duplex, head: Buffer, target: Target): void {
    const { socket } = outgoing;
    if (socket === null || this.#target()?.epoch !== target.epoch) {
      upstream.destroy();
      outgoing.destroy();
      return;
    }
    outgoing.detachSocket(socket);
    this.#connections.tunnels(socket);
    socket.setTimeout(0);
    const pair: Exchange = {
      onDrain: () => 'keep',
      destroy: (): void => {
        upstream.destroy();
        socket.destroy();
      },
    };
    this.#open.add(pair);
    const end = (): void => {
      this.#open.delete(pair);
      pair.destroy();
    };
    upstream.on('error', end);
    upstream.on('close', end);
    ignoreWriteErrors(socket);
    socket.write(headOf('HTTP/1.1 101 Switching Protocols', [...endToEnd(answer), 'Connection', 'Upgrade', 'Upgrade', 'websocket']));
    if (head.length > 0) socket.write(head);
    upstream.pipe(socket);
    const input = this.#whileRouted(target, socket);
    socket.pipe(input).on('error', end).pipe(upstream);
    socket.on('close', () => {
      if (upstream.destroyed) return;
      forwardRest(socket, input);
      // Jupyter closes once it has read everything. Closing first, with its output unread, would reset the connection.
      upstream.unpipe(socket).resume();
      const deadline = setTimeout(end, this.#options.idleMs);
      upstream.once('close', () => clearTimeout(deadline));
    });
  }

  /** Returns a stream that forwards a client's bytes only while this epoch's route is open, and fails after that. */
  #whileRouted({ epoch }: Target, socket: Duplex): Transform {
    return new Transform({
      transform: (chunk, _, done) => {
        this.#connections.heard(socket);
        if (this.#target()?.epoch === epoch) done(null, chunk);
        else done(new Error('the route was closed'));
      },
    });
  }
}

function canRepeat({ method = '' }: IncomingMessage, hasBody: boolean): boolean {
  return repeatable.has(method) && !hasBody;
}

/** Resolves when the request body is complete, fills the buffer or is aborted, so that a stalled upload does not tie up Jupyter. */
function bodyBuffered(incoming: IncomingMessage): Promise<void> {
  return new Promise((resolve) => {
    const check = (): void => {
      if (!incoming.complete && !incoming.destroyed && !isBufferFull(incoming)) return;
      incoming.off('readable', check).off('close', check);
      resolve();
    };
    incoming.on('readable', check).on('close', check);
  });
}

/** Returns the status and message with which to reject a request regardless of the route; `null` if it is acceptable. */
function rejectionOf(
  incoming: IncomingMessage,
  original: OriginalRequest,
  origins: readonly string[],
): readonly [status: number, message: string] | null {
  if (incoming.headers.host === undefined && incoming.httpVersion !== '1.0') return [400, noHost];
  if (headLength(incoming, sentHeaders(incoming, original)) > maxHeadBytes) return [431, tooLarge];
  return isForeign(incoming, original, origins) ? [403, crossOriginMessage] : null;
}

function sentHeaders(incoming: IncomingMessage, original: OriginalRequest): string[] {
  const headers = headersToJupyter(incoming, original);
  if (isHandshake(incoming)) headers.push('Connection', 'Upgrade', 'Upgrade', 'websocket');
  else if (incoming.headers['content-length'] === undefined && incoming.headers['transfer-encoding'] !== undefined)
    headers.push('Transfer-Encoding', 'chunked');
  return original.admission?.headers(headers) ?? headers;
}

function refuse(incoming: IncomingMessage, outgoing: ServerResponse, status: number, message: string): void {
  // The reason phrase is explicit, because an invalid one from Jupyter may still be set. Closing the connection avoids waiting for the rest
  // of the request body.
  outgoing.writeHead(status, STATUS_CODES[status], {
    'content-type': 'text/plain; charset=utf-8',
    'Retry-After': '1',
    ...(!incoming.complete && { connection: 'close' }),
  });
  outgoing.end(message);
}
