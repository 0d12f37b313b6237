/**
 * Calls etcd's `Maintenance.Status` directly over HTTP/2 (gRPC, "PROTOCOL-HTTP2"). The daemon polls several times per second, and a call
 * through the gRPC library takes about 60 % more CPU time.
 */
import { connect, type ClientHttp2Session } from 'node:http2';
import { connect as connectTls, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import protobuf from 'protobufjs/light.js';
import type { MemberStatus } from '../../domain/etcd/leadership.ts';
import { clientUrlOf, etcdNameOf } from '../../domain/etcd/membership.ts';
import type { EtcdEndpoint } from '../../ports/etcd-cluster.ts';
import type { TlsAccess } from '../tls/authority.ts';

const requestHeaders = {
  ':method': 'POST',
  ':path': '/etcdserverpb.Maintenance/Status',
  'content-type': 'application/grpc',
  te: 'trailers',
};
/** A message follows a compression flag and its length. The request is an empty message. */
const prefixBytes = 5;
const emptyMessage = Buffer.alloc(prefixBytes);
/** A container's response is untrusted. */
const maxResponseBytes = 64 * 1024;

/** The fields of etcd's api/etcdserverpb/rpc.proto that Regent reads. */
const statusResponse = protobuf.Root.fromJSON({
  nested: {
    Header: { fields: { clusterId: { id: 1, type: 'uint64' }, memberId: { id: 2, type: 'uint64' }, revision: { id: 3, type: 'int64' } } },
    Status: {
      fields: {
        header: { id: 1, type: 'Header' },
        leader: { id: 4, type: 'uint64' },
        raftIndex: { id: 5, type: 'uint64' },
        raftTerm: { id: 6, type: 'uint64' },
        errors: { id: 8, type: 'string', rule: 'repeated' },
        isLearner: { id: 10, type: 'bool' },
      },
    },
  },
}).lookupType('Status');

interface StatusResponse {
  readonly header: { readonly clusterId: string; readonly memberId: string; readonly revision: string };
  readonly leader: string;
  readonly raftIndex: string;
  readonly raftTerm: string;
  readonly errors: readonly string[];
  readonly isLearner: boolean;
}

interface Connection {
  readonly socket: TLSSocket;
  readonly session: ClientHttp2Session;
  /** The number of calls in flight. */
  calls: number;
}

export class StatusClient {
  readonly #connections = new Map<string, Connection>();
  readonly #secureContext: SecureContext;

  constructor({ authority, certificate, privateKey }: TlsAccess) {
    this.#secureContext = createSecureContext({ ca: authority, cert: certificate, key: privateKey });
  }

  /** Resolves to `null` unless the member responds in time. The next call then uses a new connection, because this one may be dead. */
  async status({ taskId, address }: EtcdEndpoint, timeoutMs: number): Promise<MemberStatus | null> {
    if (!URL.canParse(clientUrlOf(address))) return null;
    const connection = this.#connections.get(address) ?? this.#open(address);
    connection.calls += 1;
    try {
      return decodeStatus(taskId, await call(connection.session, timeoutMs));
    } catch {
      this.#retire(address, connection);
      return null;
    } finally {
      connection.calls -= 1;
      if (connection.calls === 0 && this.#connections.get(address) !== connection) connection.socket.destroy();
    }
  }

  forget(address: string): void {
    this.#connections.get(address)?.socket.destroy();
    this.#connections.delete(address);
  }

  close(): void {
    for (const address of this.#connections.keys()) this.forget(address);
  }

  #open(address: string): Connection {
    const url = new URL(clientUrlOf(address));
    const tls = { secureContext: this.#secureContext, servername: etcdNameOf(address), ALPNProtocols: ['h2'] };
    const socket = connectTls({ host: address, port: Number(url.port), ...tls }).unref();
    const connection = { socket, session: connect(url, { createConnection: () => socket }), calls: 0 };
    for (const event of ['error', 'goaway', 'close']) connection.session.on(event, () => this.#retire(address, connection));
    this.#connections.set(address, connection);
    return connection;
  }

  /** Calls in flight may still finish on a retired connection. */
  #retire(address: string, connection: Connection): void {
    if (this.#connections.get(address) === connection) this.#connections.delete(address);
  }
}

/** Resolves to the response's body, which is empty if etcd reports an error. */
function call(session: ClientHttp2Session, timeoutMs: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const stream = session.request(requestHeaders);
    const deadline = setTimeout(() => reject(new Error('no response in time')), timeoutMs);
    let body = Buffer.alloc(0);
    stream.on('data', (chunk: Buffer) => {
      body = Buffer.concat([body, chunk]);
      if (body.length > maxResponseBytes) stream.destroy(new Error('the response is too long'));
    });
    stream.on('error', reject);
    stream.on('close', () => {
      clearTimeout(deadline);
      resolve(body);
    });
    stream.end(emptyMessage);
  });
}

/** @throws unless the body is one complete, uncompressed message with a header */
function decodeStatus(taskId: string, body: Buffer): MemberStatus {
  if (body[0] !== 0 || body.readUInt32BE(1) !== body.length - prefixBytes) throw new Error('the response is incomplete');
  const message = statusResponse.decode(body.subarray(prefixBytes));
  const { header, leader, errors, ...raft } = statusResponse.toObject(message, { longs: String, defaults: true }) as StatusResponse;
  const { clusterId, memberId, revision } = header;
  const alarms = errors.flatMap((error) => /alarm:(\w+)/.exec(error)?.[1] ?? []);
  return { taskId, memberId, leaderId: leader, ...raft, revision, clusterId, alarms };
}
