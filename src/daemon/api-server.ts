/** Dispatches API requests to the handlers that features register. It opens no listener itself. */
import { STATUS_CODES, type IncomingMessage, type Server, type ServerOptions, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Logger } from 'pino';
import { encodeError, httpStatusOf, type ErrorBody } from '../api/errors.ts';
import { streamContentType, tunnelProtocol, type AnyRoute, type Route, type StreamRoute, type TunnelRoute } from '../api/route.ts';
import { splice } from '../api/splice.ts';
import { RegentError, UsageError } from '../domain/errors.ts';
import { nameHintsInJson } from '../domain/hint.ts';
import { readInput } from './api-request.ts';

/** A stream's client that falls this far behind is disconnected. */
const maxUnsentBytes = 8 * 1024 * 1024;

/** The HTTP server options that every API listener uses. */
export const httpOptions: ServerOptions = {
  requestTimeout: 60_000,
  shouldUpgradeCallback: ({ headers }) => headers.upgrade === tunnelProtocol,
};

export interface Call {
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
  /** The name in the client certificate; `null` on the UNIX socket. */
  readonly client: string | null;
}

export interface StreamCall<Line> extends Call {
  readonly send: (line: Line) => void;
}

interface Registration {
  readonly route: AnyRoute;
  readonly handler: (input: never, call: StreamCall<unknown>) => unknown;
  readonly errorFields?: (() => object) | undefined;
}

export class ApiServer {
  readonly #registrations: Registration[] = [];
  readonly #clusterName: string;
  readonly #log: Logger;

  constructor(clusterName: string, log: Logger) {
    this.#clusterName = clusterName;
    this.#log = log;
  }

  /** @param errorFields added to the body of an error response */
  handle<Input, Output>(
    route: Route<Input, Output>,
    handler: (input: Input, call: Call) => NoInfer<Output> | Promise<NoInfer<Output>>,
    errorFields?: () => object,
  ): void {
    this.#registrations.push({ route, handler, errorFields });
  }

  stream<Input, Line>(route: StreamRoute<Input, Line>, handler: (input: Input, call: StreamCall<Line>) => Promise<void>): void {
    this.#registrations.push({ route, handler });
  }

  /** @param handler opens the stream that the client is connected to */
  tunnel<Input>(route: TunnelRoute<Input>, handler: (input: Input, call: Call) => Promise<Duplex>): void {
    this.#registrations.push({ route, handler });
  }

  /** Serves the API on a listener, which must already have authenticated its clients. */
  attach<S extends Server>(server: S, identify: (request: IncomingMessage) => string | null = () => null): S {
    server.on('request', (request, response) => void this.#respond(request, response, identify(request)));
    server.on('upgrade', (request, socket, head) => void this.#upgrade(request, socket, head, identify(request)));
    return server;
  }

  async #respond(request: IncomingMessage, response: ServerResponse, client: string | null): Promise<void> {
    const signal = closeSignal(response);
    const encode = (value: unknown): string => nameHintsInJson(JSON.stringify(value), this.#clusterName);
    const send = (line: unknown): void => {
      if (response.writableLength > maxUnsentBytes) response.destroy();
      else if (!response.writableEnded) response.write(`${encode(line)}\n`);
    };
    let registration: Registration | undefined;
    try {
      registration = this.#find(request, client);
      const { route, handler } = registration;
      if (route.kind === 'tunnel') throw new UsageError(`${route.path} needs the header "Upgrade: ${tunnelProtocol}"`);
      const input = await readInput(route, request);
      if (route.kind === 'stream') response.writeHead(200, { 'content-type': streamContentType }).flushHeaders();
      const output = await handler(input as never, { signal, client, send });
      if (route.kind === 'stream') send({ done: true });
      else {
        const body = route.contentType === undefined ? (route.isVerbatim === true ? JSON.stringify : encode)(output) : output;
        response.writeHead(200, { 'content-type': route.contentType ?? 'application/json' }).end(body);
      }
    } catch (error) {
      const body = { ...registration?.errorFields?.(), ...this.#report(error, signal) };
      const allow = this.#atPath(request)
        .map(({ route }) => route.method)
        .join(', ');
      if (response.headersSent) send(body);
      else response.writeHead(httpStatusOf(body), { 'content-type': 'application/json', allow }).end(encode(body));
    }
    response.end();
  }

  async #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer, client: string | null): Promise<void> {
    const signal = closeSignal(socket);
    socket.on('error', () => socket.destroy());
    try {
      const { route, handler } = this.#find(request, client);
      if (route.kind !== 'tunnel') throw new UsageError(`${route.path} is not a tunnel`);
      const target = (await handler((await readInput(route, request)) as never, { signal, client, send: () => {} })) as Duplex;
      socket.write(`HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${tunnelProtocol}\r\n\r\n`);
      target.write(head);
      splice(socket, target);
    } catch (error) {
      const body = this.#report(error, signal);
      const status = httpStatusOf(body);
      const headers = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nconnection: close\r\ncontent-type: application/json`;
      socket.end(`${headers}\r\n\r\n${JSON.stringify(body)}`, () => socket.destroy());
    }
  }

  #atPath({ url = '' }: IncomingMessage): readonly Registration[] {
    const [path] = url.split('?');
    return this.#registrations.filter(({ route }) => route.path === path);
  }

  #find(request: IncomingMessage, client: string | null): Registration {
    const candidates = this.#atPath(request);
    const found = candidates.find(({ route }) => route.method === request.method);
    const next = 'GET /v1/openapi.json lists the routes.';
    if (candidates.length === 0) throw new RegentError('REGENT_UNKNOWN_ROUTE', 'no such route', { next });
    if (found === undefined) throw new RegentError('REGENT_METHOD_NOT_ALLOWED', `this route does not support ${request.method}`, { next });
    const { id, method, path, isSocketOnly } = found.route;
    if (client === null) return found;
    // A browser that holds a client certificate would present it on behalf of any web page.
    if (request.headers.origin !== undefined) throw new RegentError('REGENT_FORBIDDEN', 'requests from web pages are not allowed');
    if (isSocketOnly)
      throw new RegentError('REGENT_FORBIDDEN', `${path} is available only on the daemon's UNIX socket`, {
        next: "Run the command on the daemon's host, with --socket.",
      });
    if (method === 'POST') this.#log.info({ client, operation: id }, 'API request');
    return found;
  }

  #report(error: unknown, signal: AbortSignal): ErrorBody {
    if (!(error instanceof RegentError) && !signal.aborted) this.#log.error({ err: error }, 'API request failed');
    return encodeError(error);
  }
}

function closeSignal(stream: NodeJS.EventEmitter): AbortSignal {
  const closed = new AbortController();
  stream.once('close', () => closed.abort());
  return closed.signal;
}
