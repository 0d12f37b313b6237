/** gRPC (etcd3) clients for the members inside the containers. Each address has its own client, so a request goes to exactly one member. */
import { noop } from 'cockatiel';
import { Etcd3, type IOptions } from 'etcd3';
import { clientUrlOf, etcdNameOf } from '../../domain/etcd/membership.ts';
import type { TlsAccess } from '../tls/authority.ts';
import type { EtcdAuthority } from './authority.ts';

const callTimeoutMs = 4_000;

export class EtcdClients {
  /** The TLS credentials for all members. */
  readonly access: TlsAccess;
  readonly #clients = new Map<string, Etcd3>();
  readonly #credentials: NonNullable<IOptions['credentials']>;

  constructor(members: Pick<EtcdAuthority, 'issueClient'>) {
    this.access = members.issueClient();
    const { authority, certificate, privateKey } = this.access;
    this.#credentials = {
      rootCertificate: Buffer.from(authority),
      certChain: Buffer.from(certificate),
      privateKey: Buffer.from(privateKey),
    };
  }

  /**
   * Returns the cached client for a member, or creates one.
   * @param address the dotted IPv4 address of the member's container
   */
  at(address: string): Etcd3 {
    const known = this.#clients.get(address);
    if (known !== undefined) return known;
    const client = new Etcd3({
      hosts: clientUrlOf(address),
      credentials: this.#credentials,
      // Disable etcd3's retries and circuit breaker: the caller decides when to retry.
      faultHandling: { host: () => noop, global: noop },
      grpcOptions: {
        'grpc.initial_reconnect_backoff_ms': 50,
        'grpc.min_reconnect_backoff_ms': 50,
        'grpc.max_reconnect_backoff_ms': 200,
        'grpc.use_local_subchannel_pool': 1,
        'grpc.enable_retries': 0,
        'grpc.enable_channelz': 0,
        'grpc.enable_http_proxy': 0,
        'grpc.ssl_target_name_override': etcdNameOf(address),
      },
      defaultCallOptions: () => ({ deadline: Date.now() + callTimeoutMs }),
    });
    this.#clients.set(address, client);
    return client;
  }

  forget(address: string): void {
    this.#clients.get(address)?.close();
    this.#clients.delete(address);
  }

  close(): void {
    for (const address of this.#clients.keys()) this.forget(address);
  }
}
