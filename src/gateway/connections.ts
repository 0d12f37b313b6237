/**
 * Limits the open connections, per client address and in total. Above a limit, connections that are waiting for their client are closed
 * first. That costs a browser only a reconnect, and a flood of idle connections cannot lock it out.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

export interface ConnectionLimits {
  readonly maxPerAddress: number;
  readonly maxTotal: number;
  /** Whether an address represents many clients, as a trusted proxy does. Only the total limit applies to it. */
  readonly isExempt: (address: string) => boolean;
}

interface Connection {
  readonly socket: Socket;
  readonly address: string;
  /** The response to the latest request on this connection. */
  response: ServerResponse | null;
  isTunnel: boolean;
}

const transferBytes = 256 * 1024;

/** Whether the connection may be in the middle of a file transfer. Such a connection is evicted after the other idle ones. */
function isTransfer({ socket }: Connection): boolean {
  return socket.bytesRead + socket.bytesWritten >= transferBytes;
}

export class Connections {
  readonly #limits: ConnectionLimits;
  /** The connections, least recently active first. The key is address and port, because TLS wraps the socket in a second object. */
  readonly #open = new Map<string, Connection>();
  readonly #counts = new Map<string, number>();
  #isTrimming = false;

  constructor(limits: ConnectionLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#open.size;
  }

  admit(socket: Socket): void {
    const { remoteAddress: address } = socket;
    // The client has already disconnected.
    if (address === undefined) return void socket.destroy();
    const key = keyOf(socket);
    const former = this.#open.get(key);
    // A socket's close event may arrive after a new connection has reused its address and port.
    if (former !== undefined) this.#forget(key, former.socket);
    const connection = { socket, address, response: null, isTunnel: false };
    this.#open.set(key, connection);
    this.#counts.set(address, this.#countOf(address) + 1);
    socket.once('close', () => this.#forget(key, socket));
    if (this.#isTrimming || !this.#isOverLimit(connection)) return;
    this.#isTrimming = true;
    // Connections arrive in bursts, and their requests are read one event loop turn later. Until then they would all look idle.
    setImmediate(() => setImmediate(() => this.#trim()));
  }

  /** Records a new request. From now on the connection may be waiting for the gateway rather than for its client. */
  serves(socket: Duplex, response: ServerResponse): void {
    this.heard(socket);
    const connection = this.#open.get(keyOf(socket));
    if (connection !== undefined) connection.response = response;
  }

  responseOn(socket: Duplex): ServerResponse | null {
    return this.#open.get(keyOf(socket))?.response ?? null;
  }

  /** Marks the connection as a WebSocket that Jupyter has accepted. It then never counts as idle. */
  tunnels(socket: Duplex): void {
    const connection = this.#open.get(keyOf(socket));
    if (connection !== undefined) connection.isTunnel = true;
  }

  /** Records that the client has sent or received data, which moves the connection to the end of the eviction order. */
  heard(socket: Duplex): void {
    const key = keyOf(socket);
    const connection = this.#open.get(key);
    if (connection === undefined) return;
    this.#open.delete(key);
    this.#open.set(key, connection);
  }

  /** Whether the connection can make no progress until its client sends or reads more. */
  awaitsClient(socket: Duplex): boolean {
    const connection = this.#open.get(keyOf(socket));
    return connection === undefined || awaitsClient(connection);
  }

  #isOverLimit({ address }: Connection): boolean {
    const { maxPerAddress, maxTotal, isExempt } = this.#limits;
    return this.#open.size > maxTotal || (this.#countOf(address) > maxPerAddress && !isExempt(address));
  }

  #trim(): void {
    this.#isTrimming = false;
    const all = [...this.#open.values()];
    const silent = all.filter(awaitsClient);
    // If closing the idle connections is not enough, the newest busy ones are closed.
    const evictionOrder = [...silent.filter((one) => !isTransfer(one)), ...silent.filter(isTransfer), ...all.toReversed()];
    for (const connection of evictionOrder) {
      if (!this.#isOverLimit(connection)) continue;
      const { socket } = connection;
      // Remove it from the counts now, because its close event comes later.
      this.#forget(keyOf(socket), socket);
      socket.destroy();
    }
  }

  #forget(key: string, socket: Socket): void {
    const connection = this.#open.get(key);
    // A newer connection may have reused the address and port.
    if (connection?.socket !== socket) return;
    this.#open.delete(key);
    const left = this.#countOf(connection.address) - 1;
    if (left === 0) this.#counts.delete(connection.address);
    else this.#counts.set(connection.address, left);
  }

  #countOf(address: string): number {
    return this.#counts.get(address) ?? 0;
  }
}

function awaitsClient({ response, isTunnel }: Connection): boolean {
  if (isTunnel) return false;
  if (response === null || response.writableFinished) return true;
  if (!response.req.complete) return !isBufferFull(response.req);
  return response.writableEnded || response.writableNeedDrain;
}

/** Whether the request body is under backpressure: no more of it is read until Jupyter consumes some. */
export function isBufferFull({ readableLength, readableHighWaterMark }: IncomingMessage): boolean {
  return readableLength >= readableHighWaterMark;
}

/** The key is the same for the TCP socket and the TLS socket of one connection. */
function keyOf(socket: Duplex): string {
  const { remoteAddress, remotePort } = socket as Socket;
  return `${remoteAddress}:${remotePort}`;
}
