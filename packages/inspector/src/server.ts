/** The inspector's HTTP server: it serves the page, the feed's WebSocket, and recordings. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, Server as SecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { constants, createGzip } from 'node:zlib';
import Negotiator from 'negotiator';
import { WebSocketServer, type WebSocket } from 'ws';
import { createAccess, proofOf } from './access.ts';
import type { Archive } from './archive.ts';
import { contentSecurityPolicy, serveAsset } from './assets.ts';
import type { Clock } from './clock.ts';
import type { Controls } from './control.ts';
import type { Demo } from './demo.ts';
import type { Feed } from './feed.ts';
import type { Redactor } from './plain.ts';
import { ownCommand } from './own-command.ts';
import { createPrograms } from './programs.ts';
import { recordingLines, recordingName, type RecordedSpan } from './recording.ts';
import { takePath } from './take-path.ts';
import { shownHost } from './shown-host.ts';
import { serveViewer } from './viewer.ts';
import { longestForeign } from './xstate4.ts';

const maxMessageBytes = 64 * 1024;
const maxViewers = 32;

export interface InspectorOptions {
  readonly feed: Feed;
  readonly clock: Clock;
  readonly host: string;
  /** 0 selects any free port. */
  readonly port: number;
  /** Listens on this Unix socket instead. Something else must forward connections from `host` and `port` to it. */
  readonly path?: string;
  /** The PEM certificate and key. Default: plain HTTP. */
  readonly tls?: { readonly cert: Buffer; readonly key: Buffer };
  /** The hostnames that browsers may use, in addition to IP addresses and `localhost`. */
  readonly hostNames?: readonly string[];
  readonly token: string;
  readonly redactor: Redactor;
  /** The folder of the built page. With `null`, only the feed and recordings are served. */
  readonly pageFolder: string | null;
  /** The command that messages suggest for opening a recording and printing the page's URL. Default: this package's command. */
  readonly command?: string;
  /** The command that prints the page's URL. Default: `command`. */
  readonly printer?: string;
  /** False when the feed is a recording. */
  readonly live?: boolean;
  /** Lets viewers that have this token send events. All other viewers are read-only. */
  readonly control?: { readonly controls: Controls; readonly token: string };
  /** The controls of a demo, which every viewer may use. */
  readonly demo?: Demo;
  readonly archive?: Archive;
}

export interface InspectorServer {
  /** The page's URL, with the read-only token. */
  readonly url: string;
  readonly port: number;
  /** `programUrl` is for XState programs (`createWebSocketInspector({ url })`), and `statelyUrl` for `@statelyai/inspect` viewers. */
  readonly programUrl: string;
  readonly statelyUrl: string;
  /** Inspects the XState 4 program that runs `@xstate/inspect/server` at this URL, until the server closes. */
  watch(url: string): void;
  /** Handles a request that another server received. The caller must strip its mount path from the URL first. */
  readonly request: (request: IncomingMessage, response: ServerResponse) => void;
  readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void;
  /** Revokes the current tokens and their cookies, and disconnects all clients. Does nothing if the tokens are unchanged. */
  setTokens(token: string, controlToken: string | null): void;
  /** New connections get this certificate; open ones are not affected. */
  setCertificate(tls: NonNullable<InspectorOptions['tls']>): void;
  close(): Promise<void>;
}

/** @throws the error of `listen`, such as EADDRINUSE */
export async function startInspector(options: InspectorOptions): Promise<InspectorServer> {
  const { feed, archive, host, tls, hostNames = [], command = ownCommand, printer = command } = options;
  // Promises settle between two commands even if they arrive together, so that a demo's run can be repeated.
  const sockets = new WebSocketServer({
    noServer: true,
    maxPayload: maxMessageBytes,
    perMessageDeflate: false,
    allowSynchronousEvents: false,
  });
  const others = new WebSocketServer({ noServer: true, maxPayload: longestForeign, perMessageDeflate: false });
  const programs = createPrograms(feed, options.redactor, options.clock);
  const watched: (() => void)[] = [];
  const server = tls === undefined ? createServer() : createSecureServer({ ...tls });
  if (options.path === undefined)
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(options.port, host, resolve);
    });
  else await takePath(server, options.path);
  const port = options.path === undefined ? (server.address() as AddressInfo).port : options.port;
  let { token } = options;
  let controlToken = options.control?.token ?? null;
  let access = createAccess(token, controlToken, port, hostNames, tls !== undefined);

  server.on('error', () => {});
  server.on('request', (request, response) => {
    answer(request, response).catch(() => {
      if (!response.headersSent) response.writeHead(500);
      response.end();
    });
  });
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    socket.on('error', () => socket.destroy());
    const url = urlOf(request);
    if (!access.isForUs(request)) return refuse(socket, '421 Misdirected Request');
    const other = /^\/(inspect|stately)\/([^/]+)$/.exec(url.pathname);
    if (other !== null) {
      // The token in the path is sufficient, so that a program in a page of another origin can connect.
      if (!access.isToken(other[2] ?? '')) return refuse(socket, '401 Unauthorized');
      // A recording is read-only, so programs cannot connect.
      if (other[1] === 'inspect' && options.live === false) return refuse(socket, '404 Not Found');
      if (others.clients.size >= maxViewers) return refuse(socket, '503 Service Unavailable');
      const keysIn = (name: string): readonly string[] => (url.searchParams.get(name) ?? '').split(',').filter((key) => key !== '');
      return others.handleUpgrade(request, socket, head, (ws) =>
        other[1] === 'inspect' ? programs.accept(ws, { hide: keysIn('hide'), show: keysIn('show') }) : programs.show(ws),
      );
    }
    if (url.pathname !== '/feed') return refuse(socket, '404 Not Found');
    if (!access.isSameOrigin(request)) return refuse(socket, '403 Forbidden');
    if (!access.isAllowed(request)) return refuse(socket, '401 Unauthorized');
    if (sockets.clients.size >= maxViewers) return refuse(socket, '503 Service Unavailable');
    feedFor(url).then(
      (shown) =>
        shown === null
          ? refuse(socket, '404 Not Found')
          : sockets.handleUpgrade(request, socket, head, (ws) => view(ws, shown, url, shown === feed && access.mayControl(request))),
      () => refuse(socket, '503 Service Unavailable'),
    );
  });

  /** The live feed, or the stored recording that the URL names; `null` if there is no such recording. */
  async function feedFor(url: URL): Promise<Feed | null> {
    const id = url.searchParams.get('recording');
    return id === null ? feed : ((await archive?.open(id)) ?? null);
  }

  function view(socket: WebSocket, shown: Feed, url: URL, mayControl: boolean): void {
    const run = url.searchParams.get('run');
    const seq = wholeNumber(url.searchParams.get('since'));
    const since = run !== null && seq !== undefined ? { run, seq } : null;
    serveViewer({
      feed: shown,
      clock: options.clock,
      socket,
      since,
      live: shown === feed && (options.live ?? true),
      hasArchive: archive !== undefined,
      command,
      controls: (mayControl ? options.control?.controls : undefined) ?? null,
      demo: options.demo ?? null,
    });
  }

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = urlOf(request);
    for (const [name, value] of securityHeaders) response.setHeader(name, value);
    if (tls !== undefined) response.setHeader('strict-transport-security', `max-age=${30 * 24 * 3600}`);
    // Browsers honour this header only over HTTPS or on loopback, where they send `Sec-Fetch-Site`. Elsewhere it causes a console warning.
    if (request.headers['sec-fetch-site'] !== undefined) response.setHeader('cross-origin-opener-policy', 'same-origin');
    if (!access.isForUs(request)) return respond(response, 421, 'Unknown host name.');
    if (request.method !== 'GET' && request.method !== 'HEAD') return respond(response, 405, 'Only GET is allowed.');
    const nonce = url.searchParams.get('nonce');
    if (url.pathname === '/healthz')
      return respond(
        response,
        200,
        JSON.stringify({
          ok: true,
          run: feed.run,
          seq: feed.state.seq,
          viewers: sockets.clients.size,
          ...(nonce !== null && { proof: proofOf(token, nonce) }),
        }),
        'application/json',
      );
    const given = url.searchParams.get('token');
    if (given !== null) {
      if (!access.isToken(given)) return respond(response, 401, `Invalid token. "${printer}" prints the current URL.`);
      url.searchParams.delete('token');
      response.writeHead(303, {
        'set-cookie': access.cookie(given),
        location: `${url.pathname}${url.search}`,
        'cache-control': 'no-store',
      });
      response.end();
      return;
    }
    if (!access.isAllowed(request)) return respond(response, 401, `A token is required. Open the URL that "${printer}" prints.`);
    if (url.pathname.startsWith('/recording') && !access.isSameOrigin(request))
      return respond(response, 403, 'Cross-origin requests are not allowed.');
    let shown: Feed | null;
    try {
      if (url.pathname === '/recordings' && archive !== undefined)
        return respond(response, 200, JSON.stringify(await archive.list()), 'application/json');
      shown = await feedFor(url);
    } catch (error) {
      return respond(response, 503, options.redactor.text(`Cannot read the stored recordings: ${(error as Error).message}`));
    }
    if (shown === null) return respond(response, 404, 'That recording is not stored. Old ones are deleted to make room.');
    if (url.pathname === '/recording') return record(shown, url, request, response);
    if (options.pageFolder !== null && serveAsset(options.pageFolder, request, response)) return;
    if (url.pathname === '/') return respond(response, 503, 'The page is not built. The feed is at /feed, a recording at /recording.');
    respond(response, 404, 'Not found.');
  }

  const printedHost = host === '::' ? '::1' : shownHost(host, hostNames);
  const s = tls === undefined ? '' : 's';
  const authority = `${printedHost.includes(':') ? `[${printedHost}]` : printedHost}:${port}`;
  return {
    get url() {
      return `http${s}://${authority}/?token=${token}`;
    },
    port,
    get programUrl() {
      return `ws${s}://${authority}/inspect/${token}`;
    },
    get statelyUrl() {
      return `ws${s}://${authority}/stately/${token}`;
    },
    setTokens: (next, nextControl) => {
      if (next === token && nextControl === controlToken) return;
      [token, controlToken] = [next, nextControl];
      access = createAccess(token, controlToken, port, hostNames, tls !== undefined);
      server.closeAllConnections();
      for (const socket of [...sockets.clients, ...others.clients]) socket.terminate();
    },
    setCertificate: (pair) => {
      if (server instanceof SecureServer) server.setSecureContext({ ...pair });
    },
    watch: (url) => void watched.push(programs.watch(url)),
    request: (request, response) => void server.emit('request', request, response),
    upgrade: (request, socket, head) => void server.emit('upgrade', request, socket, head),
    close: async () => {
      for (const stop of watched) stop();
      const clients = [...sockets.clients, ...others.clients];
      for (const socket of clients) socket.close(1001, 'the inspector is shutting down');
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      server.closeAllConnections();
      for (const socket of clients) socket.terminate();
      await closed;
    },
  };
}

async function record(feed: Feed, url: URL, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const at = wholeNumber(url.searchParams.get('at'));
  const fromSeq = at ?? wholeNumber(url.searchParams.get('from'));
  const toSeq = at ?? wholeNumber(url.searchParams.get('to')) ?? feed.state.seq;
  const span: RecordedSpan = { toSeq, ...(fromSeq !== undefined && { fromSeq }) };
  const lines = recordingLines(feed, span);
  if (lines === null) return respond(response, 404, `Available events: ${feed.oldestSeq()} to ${feed.state.seq}.`);
  const isFile = url.searchParams.has('download');
  const isCompressed = isFile || new Negotiator(request).encoding(['gzip']) !== undefined;
  response.writeHead(200, {
    'content-type': isFile ? 'application/gzip' : 'application/x-ndjson; charset=utf-8',
    'cache-control': 'no-store',
    vary: 'accept-encoding',
    ...(isFile && { 'content-disposition': `attachment; filename="${recordingName(feed.title, toSeq)}"` }),
    ...(isCompressed && !isFile && { 'content-encoding': 'gzip' }),
  });
  if (request.method === 'HEAD') return void response.end();
  const pieces = Readable.from(chunked(lines));
  // zlib runs in the thread pool. The page reads the response immediately, so it gets the fastest level; a download gets a smaller file.
  const sent = isCompressed
    ? pipeline(pieces, createGzip({ level: isFile ? 6 : constants.Z_BEST_SPEED }), response)
    : pipeline(pieces, response);
  await sent.catch(() => response.destroy());
}

const securityHeaders = [
  ['content-security-policy', contentSecurityPolicy],
  ['x-content-type-options', 'nosniff'],
  ['referrer-policy', 'no-referrer'],
  ['cross-origin-resource-policy', 'same-origin'],
] as const;

function respond(response: ServerResponse, status: number, body: string, type = 'text/plain; charset=utf-8'): void {
  response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' });
  response.end(type.startsWith('text/') ? `${body}\n` : body);
}

function refuse(socket: Duplex, status: string): void {
  socket.end(`HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n`);
}

function urlOf(request: IncomingMessage): URL {
  // A request target may be unparsable.
  return URL.parse(request.url ?? '/', 'http://inspector') ?? new URL('http://inspector/');
}

function wholeNumber(text: string | null): number | undefined {
  return text !== null && /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

/** Joins lines into chunks of about 64 kB, because piping each line separately would cost more than producing it. */
function* chunked(lines: Iterable<string>): Generator<string> {
  let piece = '';
  for (const line of lines) {
    piece += line;
    if (piece.length < 65_536) continue;
    yield piece;
    piece = '';
  }
  yield piece;
}
