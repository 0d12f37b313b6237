/**
 * The subset of ZooKeeper's wire protocol that leader election needs: sessions, pings, and listing, reading, watching, creating and
 * updating nodes. `zookeeper.jute` defines the messages. Each has a length prefix.
 */

/** The received bytes violate ZooKeeper's protocol. */
export class ZooKeeperWireError extends Error {
  override readonly name = 'ZooKeeperWireError';
}

/** The frame size limit, slightly above the largest node that a server sends (`jute.maxbuffer`). */
export const maxFrameBytes = 1024 * 1024 + 1024;

export const operations = {
  create: 1,
  exists: 3,
  getData: 4,
  setData: 5,
  setAcl: 7,
  getChildren: 8,
  ping: 11,
  auth: 100,
  close: -11,
} as const;
/** Reserved xids, for messages that are outside the normal sequence of requests and responses. */
export const xids = { watch: -1, ping: -2, auth: -4 } as const;
export const errors = { noNode: -101, noAuth: -102, badVersion: -103, nodeExists: -110, sessionExpired: -112, authFailed: -115 } as const;

/**
 * The handshake timeout per server. One that is starting or frozen may accept a connection and never respond, so the timeout is short
 * enough to try every server before the session expires.
 */
export function handshakeTimeoutFor(sessionMs: number, servers: number): number {
  return Math.min(4_000, sessionMs / 2 / servers);
}

function frame(...fields: readonly Buffer[]): Buffer {
  return buffer(Buffer.concat(fields));
}

function int(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

function long(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(value);
  return bytes;
}

const bool = (value: boolean): Buffer => Buffer.from([value ? 1 : 0]);
const buffer = (bytes: Uint8Array): Buffer => Buffer.concat([int(bytes.length), bytes]);
const text = (value: string): Buffer => buffer(Buffer.from(value));

/** Identifies a session when reconnecting. */
export interface SessionKey {
  readonly id: bigint;
  readonly password: Uint8Array;
}

/** The handshake, which is the first message on a connection. Without a session key, it requests a new session. */
export function connectRequest(timeoutMs: number, { id, password }: SessionKey = { id: 0n, password: new Uint8Array(16) }): Buffer {
  return frame(int(0), long(0n), int(timeoutMs), long(id), buffer(password), bool(false));
}

export function pathRequest(xid: number, operation: 'exists' | 'getData' | 'getChildren', path: string, watch: boolean): Buffer {
  return frame(int(xid), int(operations[operation]), text(path), bool(watch));
}

/** An ephemeral sequential node is deleted with its session, and gets an increasing number as a suffix. */
export const nodeModes = { persistent: 0, ephemeralSequential: 3 } as const;

const [readPermission, allPermissions] = [1, 31];

/** @param isRestricted whether only authenticated clients may change the node, while all others may only read it */
export function createRequest(xid: number, path: string, data: string, mode: keyof typeof nodeModes, isRestricted: boolean): Buffer {
  const access: readonly (readonly [number, string, string])[] = isRestricted
    ? [
        [readPermission, 'world', 'anyone'],
        [allPermissions, 'auth', ''],
      ]
    : [[allPermissions, 'world', 'anyone']];
  return frame(
    int(xid),
    int(operations.create),
    text(path),
    text(data),
    int(access.length),
    ...access.flatMap(([permissions, scheme, id]) => [int(permissions), text(scheme), text(id)]),
    int(nodeModes[mode]),
  );
}

/** @param version the node's expected current version */
export function setDataRequest(xid: number, path: string, data: string, version: number): Buffer {
  return frame(int(xid), int(operations.setData), text(path), text(data), int(version));
}

/** Denies every access to the node, except with the credentials of this session. */
export function restrictRequest(xid: number, path: string): Buffer {
  const acl = [int(1), int(allPermissions), text('auth'), text('')];
  const anyVersion = int(-1);
  return frame(int(xid), int(operations.setAcl), text(path), ...acl, anyVersion);
}

export function pingRequest(): Buffer {
  return frame(int(xids.ping), int(operations.ping));
}

export function closeRequest(xid: number): Buffer {
  return frame(int(xid), int(operations.close));
}

/** @param credentials `user:password` */
export function digestRequest(credentials: string): Buffer {
  return frame(int(xids.auth), int(operations.auth), int(0), text('digest'), buffer(Buffer.from(credentials)));
}

/** Splits a stream into frames. It buffers only the received part of one incomplete frame. */
export class FrameDecoder {
  #held: Buffer = Buffer.alloc(0);

  /** The frames that `chunk` completes. Throws `ZooKeeperWireError`. */
  *push(chunk: Uint8Array): Generator<Buffer> {
    this.#held = Buffer.concat([this.#held, chunk]);
    while (this.#held.length >= 4) {
      const length = this.#held.readInt32BE(0);
      if (length < 0 || length > maxFrameBytes) throw new ZooKeeperWireError(`a frame of ${length} bytes`);
      if (this.#held.length < 4 + length) return;
      const body = this.#held.subarray(4, 4 + length);
      this.#held = this.#held.subarray(4 + length);
      yield body;
    }
  }
}

/** Reads a frame's fields in order. Throws `ZooKeeperWireError`. */
export class FrameReader {
  readonly #frame: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#frame = bytes;
  }

  int(): number {
    return this.#take(4).readInt32BE(0);
  }

  long(): bigint {
    return this.#take(8).readBigInt64BE(0);
  }

  bytes(): Buffer {
    const length = this.int();
    // A length of -1 encodes a null buffer.
    return length === -1 ? Buffer.alloc(0) : this.#take(length);
  }

  text(): string {
    return this.bytes().toString('utf8');
  }

  texts(): readonly string[] {
    const count = this.int();
    if (count > (this.#frame.length - this.#at) / 4) throw new ZooKeeperWireError('a list is longer than its frame');
    return Array.from({ length: Math.max(0, count) }, () => this.text());
  }

  /** Reads a node's `Stat` up to its version, which counts the changes to its data. */
  version(): number {
    this.#take(4 * 8);
    return this.int();
  }

  #take(length: number): Buffer {
    if (length < 0 || this.#at + length > this.#frame.length) throw new ZooKeeperWireError('a frame ends in the middle of a field');
    this.#at += length;
    return this.#frame.subarray(this.#at - length, this.#at);
  }
}
