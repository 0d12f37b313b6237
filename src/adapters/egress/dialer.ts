/** Opens the proxy's outgoing connections. It resolves a name once, and connects only to the addresses that it has checked. */
import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { connect, type LookupFunction, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { unescape } from 'node:querystring';
import { refusalOf, refusalOfName, type EgressPolicy } from '../../domain/egress/decision.ts';
import { authorityOf, destinationOf, isListed, type Destination } from '../../domain/egress/rules.ts';

export interface ProxyConfig extends EgressPolicy {
  /** The URL of the site's proxy. */
  readonly upstream: string | undefined;
  /** Destinations that are reached directly, without the site's proxy. */
  readonly bypass: readonly string[];
}

interface Connection {
  readonly socket: Socket;
  /** `null` if the socket leads to the destination itself, rather than to the site's proxy. */
  readonly proxyHeaders: Readonly<Record<string, string>> | null;
}

const lookupTimeoutMs = 5_000;
const connectTimeoutMs = 10_000;
const socketOptions = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 60_000,
  autoSelectFamily: true,
  autoSelectFamilyAttemptTimeout: 2_000,
};

/** The message is one line of ASCII. container/egress.py recognizes it by the words "Regent's egress". */
export class ProxyFailure extends Error {
  readonly status: number;

  constructor(status: number, reason: string) {
    super(`${status === 403 ? "Blocked by Regent's egress setting" : "Regent's egress proxy failed"}: ${reason}`);
    this.status = status;
  }
}

export class Dialer {
  #config: ProxyConfig;
  /** For each open connection, a function that returns why the current configuration forbids it, or `null`. */
  readonly #open = new Map<Socket, () => string | null>();

  constructor(config: ProxyConfig) {
    this.#config = config;
  }

  configure(config: ProxyConfig): void {
    this.#config = config;
    for (const [socket, refusal] of this.#open) if (refusal() !== null) socket.destroy();
  }

  /** @throws {ProxyFailure} */
  async open(destination: Destination): Promise<Connection> {
    const authority = authorityOf(destination);
    const enforce = (refusal: string | null): void => {
      if (refusal !== null) throw new ProxyFailure(403, `${authority} ${refusal}`);
    };
    enforce(refusalOfName(destination, this.#config));
    const upstream = isListed(destination, this.#config.bypass) ? undefined : this.#config.upstream;
    const resolved = await resolve(destination.host);
    // Some sites resolve public names only on their proxy.
    if (resolved.length === 0 && upstream === undefined) throw new ProxyFailure(502, `cannot resolve ${destination.host}`);
    const addresses = resolved.map(({ address }) => address);
    const refusal = (): string | null =>
      refusalOf(destination, addresses, { ...this.#config, closed: [...this.#config.closed, ...ownAddresses()] });
    enforce(refusal());

    const checked: LookupFunction = (_host, _options, done) => process.nextTick(done, null, resolved);
    const socket = connect({ ...socketOptions, ...(upstream === undefined ? { ...destination, lookup: checked } : proxyAt(upstream)) });
    this.#open.set(socket, refusal);
    socket.on('error', () => undefined).once('close', () => this.#open.delete(socket));
    await awaitOrFail(socket, upstream === undefined ? authority : 'egress-proxy', (signal) => once(socket, 'connect', { signal }));
    return { socket, proxyHeaders: upstream === undefined ? null : credentialsOf(upstream) };
  }

  /** A byte stream to the destination, also through the site's proxy. */
  async openTunnel(destination: Destination): Promise<Socket> {
    const { socket, proxyHeaders } = await this.open(destination);
    if (proxyHeaders === null) return socket;
    const path = authorityOf(destination);
    const headers = { ...proxyHeaders, Host: path, Connection: 'keep-alive' };
    const connectRequest = request({ method: 'CONNECT', path, headers, createConnection: () => socket }).on('error', () => undefined);
    const response = await awaitOrFail(socket, 'egress-proxy', (signal) => once(connectRequest.end(), 'connect', { signal }));
    const [{ statusCode = 0 }, , head] = response as [IncomingMessage, Socket, Buffer];
    socket.unshift(head);
    if (statusCode >= 200 && statusCode < 300) return socket;
    socket.destroy();
    throw new ProxyFailure(502, `egress-proxy answered ${statusCode} for ${path}`);
  }
}

/** Empty if the name does not resolve in time. */
function resolve(host: string): Promise<LookupAddress[]> {
  const timedOut = once(AbortSignal.timeout(lookupTimeoutMs), 'abort').then(() => []);
  return Promise.race([lookup(host, { all: true }).catch(() => []), timedOut]);
}

async function awaitOrFail<T>(socket: Socket, peer: string, wait: (signal: AbortSignal) => Promise<T>): Promise<T> {
  try {
    return await wait(AbortSignal.timeout(connectTimeoutMs));
  } catch (error) {
    socket.destroy();
    const { code = 'error' } = error as NodeJS.ErrnoException;
    throw new ProxyFailure(502, `cannot connect to ${peer} (${code === 'ABORT_ERR' ? 'timed out' : code})`);
  }
}

/** Read for each connection, because addresses such as a floating one come and go. */
const ownAddresses = (): readonly string[] =>
  Object.values(networkInterfaces()).flatMap((addresses = []) => addresses.map(({ address }) => address));

const proxyAt = (url: string): Destination => destinationOf(url) as Destination;

function credentialsOf(url: string): Readonly<Record<string, string>> {
  const { username, password } = new URL(url);
  return username === '' ? {} : { 'Proxy-Authorization': `Basic ${Buffer.from(unescape(`${username}:${password}`)).toString('base64')}` };
}
