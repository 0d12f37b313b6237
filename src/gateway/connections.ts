/**
 * How many connections are open, of one client address and in all. Where there are too many, one whose client keeps the gateway
 * waiting makes room: that costs a browser a new connection, and a flood of silent ones keeps no browser out.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

export interface ConnectionLimits {
  readonly ofOneAddress: number;
  readonly inAll: number;
  /** Addresses that speak for many, and so count only in all. */
  readonly isExempt: (address: string) => boolean;
}

interface Connection {
  readonly socket: Socket;
  readonly address: string;
  /** The last one that was begun. */
  answer: ServerResponse | null;
  isTunnel: boolean;
}

const transferBytes = 256 * 1024;

/** It may be in the middle of a file, and makes room last. */
function isTransfer({ socket }: Connection): boolean {
  return socket.bytesRead + socket.bytesWritten >= transferBytes;
}

export class Connections {
  readonly #limits: ConnectionLimits;
  /** By address and port, because TLS has a socket of its own; those of which nothing was heard for longest come first. */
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
    // Gone before it was looked at.
    if (address === undefined) return void socket.destroy();
    const key = keyOf(socket);
    const former = this.#open.get(key);
    // Its close may be reported after its address and port are in use again.
    if (former !== undefined) this.#forget(key, former.socket);
    const connection = { socket, address, answer: null, isTunnel: false };
    this.#open.set(key, connection);
    this.#counts.set(address, this.#countOf(address) + 1);
    socket.once('close', () => this.#forget(key, socket));
    if (this.#isTrimming || !this.#isTooMuch(connection)) return;
    this.#isTrimming = true;
    // Many come at once, and what they ask is read one turn of the event loop later: until then all of them are silent.
    setImmediate(() => setImmediate(() => this.#trim()));
  }

  /** A request has come: from now on it may be the gateway's turn. */
  serves(socket: Duplex, answer: ServerResponse): void {
    this.heard(socket);
    const connection = this.#open.get(keyOf(socket));
    if (connection !== undefined) connection.answer = answer;
  }

  answerOf(socket: Duplex): ServerResponse | null {
    return this.#open.get(keyOf(socket))?.answer ?? null;
  }

  /** Jupyter has taken it as a WebSocket: it may be silent for as long as it likes. */
  tunnels(socket: Duplex): void {
    const connection = this.#open.get(keyOf(socket));
    if (connection !== undefined) connection.isTunnel = true;
  }

  /** Its client has sent or taken something. */
  heard(socket: Duplex): void {
    const key = keyOf(socket);
    const connection = this.#open.get(key);
    if (connection === undefined) return;
    this.#open.delete(key);
    this.#open.set(key, connection);
  }

  /** Whether nothing goes on before its client sends or takes more. */
  awaitsClient(socket: Duplex): boolean {
    const connection = this.#open.get(keyOf(socket));
    return connection === undefined || awaitsClient(connection);
  }

  #isTooMuch({ address }: Connection): boolean {
    const { ofOneAddress, inAll, isExempt } = this.#limits;
    return this.#open.size > inAll || (this.#countOf(address) > ofOneAddress && !isExempt(address));
  }

  #trim(): void {
    this.#isTrimming = false;
    const all = [...this.#open.values()];
    const silent = all.filter(awaitsClient);
    // Where all are busy, the last that came have to go.
    const inTurn = [...silent.filter((one) => !isTransfer(one)), ...silent.filter(isTransfer), ...all.toReversed()];
    for (const connection of inTurn) {
      if (!this.#isTooMuch(connection)) continue;
      const { socket } = connection;
      // Counted out before it says that it is closed.
      this.#forget(keyOf(socket), socket);
      socket.destroy();
    }
  }

  #forget(key: string, socket: Socket): void {
    const connection = this.#open.get(key);
    // Its address and port may be in use again.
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

function awaitsClient({ answer, isTunnel }: Connection): boolean {
  if (isTunnel) return false;
  if (answer === null || answer.writableFinished) return true;
  if (!answer.req.complete) return !isBufferFull(answer.req);
  return answer.writableEnded || answer.writableNeedDrain;
}

/** Then no more of the body is taken before Jupyter takes some. */
export function isBufferFull({ readableLength, readableHighWaterMark }: IncomingMessage): boolean {
  return readableLength >= readableHighWaterMark;
}

/** Both sockets of a connection with TLS have the same. */
function keyOf(socket: Duplex): string {
  const { remoteAddress, remotePort } = socket as Socket;
  return `${remoteAddress}:${remotePort}`;
}
