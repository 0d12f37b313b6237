/** A ZooKeeper session. It reconnects for as long as the servers keep it alive. */
import { createConnection, type Socket } from 'node:net';
import {
  closeRequest,
  connectRequest,
  digestRequest,
  FrameDecoder,
  FrameReader,
  greetsWithinMs,
  pingRequest,
  xids,
  ZooKeeperWireError,
  type SessionKey,
} from '../protocols/zookeeper/wire.ts';

const pauseMs = 250;
/** Time for the close request of an abandoned session to be sent. */
const flushMs = 100;
/** So long a session that is to end looks for a server that hears of it. */
const endsWithinMs = 6_000;
/** A server that says nothing for so long may never confirm the end: it was starting when it took the connection, or it hangs. */
const confirmsWithinMs = 1_500;

/** `zk://user:password@host:port,host:port/path` */
export interface ZooKeeperPlace {
  /** `host:port`, tried in turn. */
  readonly servers: readonly string[];
  readonly path: string;
  /** `user:password`, where the folder is closed to others. */
  readonly credentials?: string;
}

/** Throws where it is no such address. */
export function parseZooKeeper(url: string): ZooKeeperPlace {
  const [, credentials, hosts = '', path = ''] = /^zk:\/\/(?:([^@/]+)@)?([^@/]+)((?:\/[^/]+)+)\/?$/.exec(url) ?? [];
  const servers = hosts.split(',');
  if (!servers.every((server) => /^.+:\d+$/.test(server)))
    throw new Error(`invalid ZooKeeper URL: ${url} (expected zk://host:port,host:port/path)`);
  return { servers, path, ...(credentials === undefined ? {} : { credentials }) };
}

export interface SessionListener {
  /** A connection is open; with a new session nothing of before is there. */
  open(isNew: boolean): void;
  /** Something that was watched has changed. */
  changed(): void;
  /** The session is over, and what went with it. Nothing is told afterwards. */
  lost(why: string): void;
  /** A connection failed or closed. The session reconnects unless the listener ends it. */
  disconnected?(why: string): void;
}

export type Answer = (error: number, body: FrameReader) => void;

export class ZooKeeperSession {
  readonly #place: ZooKeeperPlace;
  readonly #listener: SessionListener;
  readonly #wantedMs: number;
  readonly #handshakeMs: number;
  #key: SessionKey | undefined;
  #sessionMs = 0;
  /** Ends the session here, at the latest when the servers do. */
  #expiry: NodeJS.Timeout | undefined;
  #socket: Socket | undefined;
  #answers = new Map<number, Answer>();
  #turn = 0;
  #xid = 0;
  #isOver = false;
  #isConnected = false;
  /** While the session is being ended: told when it has, or when no server was found that knows. */
  #ended: (() => void) | undefined;

  /** @param timeoutMs how long the session is to outlive its connection */
  constructor(
    place: ZooKeeperPlace,
    timeoutMs: number,
    listener: SessionListener,
    handshakeMs = greetsWithinMs(timeoutMs, place.servers.length),
  ) {
    this.#handshakeMs = handshakeMs;
    this.#place = place;
    this.#wantedMs = timeoutMs;
    this.#listener = listener;
    this.#connect();
  }

  /** Asks once; an answer that the connection did not live to see never comes, nor does one to what is asked between two connections. */
  ask(request: (xid: number) => Buffer, answer: Answer): void {
    // Node keeps what is written to a socket that still connects: the server would take it for the greeting, and give another session.
    if (!this.#isConnected) return;
    this.#xid += 1;
    this.#answers.set(this.#xid, answer);
    this.#socket?.write(request(this.#xid));
  }

  /**
   * Ends the session. Resolves when its ephemeral nodes are gone, also over a new connection where the one that there was broke or says
   * nothing; at the latest after 6 s: then they stay until the session runs out.
   */
  close(): Promise<void> {
    if (this.#isOver) return Promise.resolve();
    this.#isOver = true;
    clearTimeout(this.#expiry);
    return new Promise((resolve) => {
      this.#ended = () => {
        clearTimeout(limit);
        this.#ended = undefined;
        this.#socket?.destroy();
        resolve();
      };
      const limit = setTimeout(this.#ended, endsWithinMs);
      this.#socket?.setTimeout(confirmsWithinMs);
      if (this.#isConnected) this.#sayEnd();
    });
  }

  /** Ends a session that has no ephemeral nodes, without waiting for confirmation. */
  abandon(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    clearTimeout(this.#expiry);
    if (this.#isConnected) this.#sayEnd();
    setTimeout(() => this.#socket?.destroy(), this.#isConnected ? flushMs : 0).unref();
  }

  /** Whether there is nothing more to do for it. */
  get #isDone(): boolean {
    return this.#isOver && this.#ended === undefined;
  }

  #sayEnd(): void {
    this.#xid += 1;
    this.#socket?.write(closeRequest(this.#xid));
  }

  /**
   * The servers heard of this program after that moment, and keep the session for its time from then on. A master that leads by it must
   * have stopped by then, also while a connection hangs: another one leads afterwards.
   */
  #heardSince(askedMs: number): void {
    clearTimeout(this.#expiry);
    const leftMs = askedMs + this.#sessionMs - performance.now();
    this.#expiry = setTimeout(() => this.#lose(`no ZooKeeper server responded for ${this.#sessionMs} ms`), leftMs);
  }

  #lose(why: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    clearTimeout(this.#expiry);
    this.#socket?.destroy();
    this.#listener.lost(why);
  }

  #connect(): void {
    if (this.#isDone) return;
    const { servers, credentials } = this.#place;
    const [, host = '', port = ''] = /^\[?(.*?)\]?:(\d+)$/.exec(servers[this.#turn++ % servers.length] ?? '') ?? [];
    const socket = createConnection({ host, port: Number(port) });
    const frames = new FrameDecoder();
    let pings: NodeJS.Timeout | undefined;
    /** When the connection was asked for, or the latest ping was sent. */
    let askedMs = 0;
    let failure = 'the server closed the connection';
    this.#socket = socket;
    this.#isConnected = false;
    this.#answers = new Map();
    const begin = (body: FrameReader): void => {
      body.int();
      this.#sessionMs = body.int();
      if (this.#sessionMs <= 0) return this.#ended === undefined ? this.#lose('the session has expired') : this.#ended();
      const isNew = this.#key === undefined;
      this.#key = { id: body.long(), password: body.bytes() };
      this.#isConnected = true;
      if (this.#ended !== undefined) return this.#sayEnd();
      this.#heardSince(askedMs);
      pings = setInterval(() => {
        askedMs = performance.now();
        socket.write(pingRequest());
      }, this.#sessionMs / 3);
      socket.setTimeout((this.#sessionMs * 2) / 3);
      if (credentials !== undefined) socket.write(digestRequest(credentials));
      this.#listener.open(isNew);
    };
    const receive = (body: FrameReader): void => {
      if (!this.#isConnected) return begin(body);
      const xid = body.int();
      if (this.#ended !== undefined) return xid === this.#xid ? this.#ended() : undefined;
      body.long();
      const error = body.int();
      if (xid === xids.ping) return this.#heardSince(askedMs);
      if (xid === xids.watch) return this.#listener.changed();
      if (xid === xids.auth && error !== 0) return this.#lose('ZooKeeper rejected the credentials');
      const answer = this.#answers.get(xid);
      this.#answers.delete(xid);
      answer?.(error, body);
    };
    socket.setTimeout(this.#ended === undefined ? this.#handshakeMs : confirmsWithinMs);
    socket.on('timeout', () => socket.destroy(new Error(`no response within ${Math.round(socket.timeout ?? 0)} ms`)));
    socket.on('connect', () => {
      askedMs = performance.now();
      socket.write(connectRequest(this.#wantedMs, this.#key));
    });
    socket.on('data', (chunk: Buffer) => {
      try {
        for (const body of frames.push(chunk)) if (!this.#isDone) receive(new FrameReader(body));
      } catch (error) {
        // What is not the protocol comes from a server that is none.
        if (!(error instanceof ZooKeeperWireError)) throw error;
        socket.destroy(error);
      }
    });
    socket.on('error', (error) => (failure = error.message));
    socket.on('close', () => {
      clearInterval(pings);
      this.#isConnected = false;
      if (!this.#isOver) this.#listener.disconnected?.(failure);
      if (this.#isDone) return;
      setTimeout(() => this.#connect(), Math.min(pauseMs, this.#wantedMs / 10));
    });
  }
}
