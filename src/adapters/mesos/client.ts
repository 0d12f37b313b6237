/** A client of the Mesos v1 scheduler API (Apache Mesos documentation, "Scheduler HTTP API"). */
import { RegentError } from '../../domain/errors.ts';
import { parseMasters, type Masters } from '../../domain/mesos/masters.ts';
import type { Encoding } from '../../protocols/mesos/codec.ts';
import type { FrameworkInfo, SchedulerCall } from '../../protocols/mesos/generated/messages.ts';
import type { SubscribeOptions } from '../../protocols/mesos/calls.ts';
import { createMasterHttp } from './http.ts';
import { notSubscribed, openSubscription, type MesosSubscription, type SubscriptionNews } from './subscription.ts';

export interface MesosClientOptions {
  /** `http://host:port`, a comma-separated list of such URLs, `zk://host:port,…/path`, or the result of `parseMasters`. */
  readonly masters: string | Masters;
  /** FrameworkInfo without its id: name, user, roles, capabilities, failover timeout in seconds, whether agents checkpoint. */
  readonly framework: Omit<FrameworkInfo, 'id'>;
  /** Default: `protobuf`. */
  readonly encoding?: Encoding | undefined;
  /** The principal for HTTP basic authentication, and the default of `framework.principal`. */
  readonly principal?: string | undefined;
  readonly secret?: string | undefined;
  /** A certificate authority in PEM. If set, masters that are discovered through ZooKeeper are contacted over TLS. */
  readonly ca?: string | undefined;
  /** The maximum size of a record in bytes. Default: 64 MiB. */
  readonly maxRecordBytes?: number | undefined;
  /** Applies separately to connecting, a response, finding the leading master and the first event. Default: 10 s. */
  readonly timeoutMs?: number | undefined;
  /** Whether to acknowledge updates once the listener has them. Default: true. If false, send `acknowledgementOf(event)` yourself. */
  readonly acknowledges?: boolean | undefined;
}

export interface MesosClient {
  /** Finds the leading master and subscribes. Closes the previous subscription, if any. */
  subscribe(options: SubscribeOptions, listener: (news: SubscriptionNews) => void): MesosSubscription;
  /** Makes a call on the open subscription. */
  call(call: SchedulerCall): Promise<void>;
  /** Closes all connections. */
  close(): Promise<void>;
}

const defaultTimeoutMs = 10_000;

/** Creates a client for Mesos' scheduler API. Throws `REGENT_USAGE` if the master address is invalid. */
export function createMesosClient(options: MesosClientOptions): MesosClient {
  const { encoding = 'protobuf', timeoutMs = defaultTimeoutMs, principal } = options;
  const masters = typeof options.masters === 'string' ? parseMasters(options.masters) : options.masters;
  if (masters === null) {
    throw new RegentError('REGENT_USAGE', `${JSON.stringify(options.masters)} is not a valid Mesos master address`, {
      next: 'Give http://host:port, a list of them, or zk://host:port,…/path.',
    });
  }
  const http = createMasterHttp({ principal, secret: options.secret, ca: options.ca, encoding, timeoutMs });
  const framework: FrameworkInfo = { ...(principal === undefined ? {} : { principal }), ...options.framework };
  let turn = 0;
  let current: MesosSubscription | null = null;

  return {
    subscribe(subscribeOptions, listener) {
      current?.close();
      const subscription = openSubscription(
        {
          masters,
          turn,
          http,
          framework,
          encoding,
          timeoutMs,
          maxRecordBytes: options.maxRecordBytes,
          scheme: options.ca === undefined ? 'http' : 'https',
          acknowledges: options.acknowledges ?? true,
        },
        subscribeOptions,
        (news) => {
          if (news.type === 'ended') {
            // Try the next master in the list, which may be the new leader or redirect to it.
            turn += 1;
            if (current === subscription) current = null;
          }
          listener(news);
        },
      );
      current = subscription;
      return subscription;
    },
    call: (call) => (current === null ? Promise.reject(notSubscribed(call)) : current.call(call)),
    async close() {
      current?.close();
      await http.close();
    },
  };
}
