/**
 * A small etcd v3 client over etcd's own JSON gateway (etcd documentation, "gRPC gateway"), for programs that must start in
 * milliseconds: nothing but node:http. Keys and values are UTF-8; revisions are 64-bit and stay decimal strings.
 *
 * The infra etcd's users have passwords: this API does not forward certificates, and etcd invalidates signed tokens whenever a user
 * changes.
 */
import type { ClientRequest, OutgoingHttpHeaders } from 'node:http';
import { tryJson } from '../../util/json.ts';
import { createLines } from '../lines.ts';
import { EtcdEndpoints } from './etcd-endpoints.ts';
import { contentOf, requesterOf, type Request, type TlsFiles } from './etcd-transport.ts';

/** Paths of the files that give access to an etcd. */
export interface EtcdAccess extends TlsFiles {
  /** A file that contains USER:PASSWORD, for an etcd with authentication (etcd documentation, "Role-based access control"). */
  readonly login?: string | undefined;
}

/** The members' base URLs, optionally with credentials. */
export type EtcdServers = readonly string[] | (EtcdAccess & { readonly endpoints: readonly string[] });

export function endpointsOf(servers: EtcdServers): readonly string[] {
  return 'endpoints' in servers ? servers.endpoints : servers;
}

export function accessOf(servers: EtcdServers): EtcdAccess {
  return 'endpoints' in servers ? servers : {};
}

/** etcd did not respond, or refused the request. */
export class EtcdError extends Error {
  override readonly name = 'EtcdError';
  /** etcd's error message, such as "database space exceeded"; `null` if there was none. */
  readonly refusal: string | null;
  /** Whether to try another member, because this one has no leader or timed out waiting for it (gRPC's UNAVAILABLE). */
  readonly isUnavailable: boolean;

  constructor(message: string, options: { readonly cause?: unknown; readonly refusal?: string; readonly isUnavailable?: boolean } = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.refusal = options.refusal ?? null;
    this.isUnavailable = options.isUnavailable === true;
  }
}

/** Whether the error, or one of its causes, means that etcd did not respond or had no leader. */
export function isUnanswered(error: unknown): boolean {
  if (error instanceof EtcdError) return error.refusal === null || error.isUnavailable;
  return error instanceof Error && isUnanswered(error.cause);
}

export interface KeyValue {
  readonly key: string;
  readonly value: string;
  readonly modRevision: string;
  readonly createRevision: string;
  readonly lease?: string;
}

export interface WatchEvent {
  readonly type: 'put' | 'delete';
  readonly key: string;
  /** Empty for a deletion. */
  readonly value: string;
}

export type Compare =
  | { readonly key: string; readonly modRevision: string }
  | { readonly key: string; readonly createRevision: string }
  | { readonly key: string; readonly absent: true };

export type Operation = { readonly put: string; readonly value: string; readonly lease?: string } | { readonly delete: string };

export interface EtcdJsonClient {
  get(key: string): Promise<KeyValue | null>;
  /** Reads several keys at one revision, in one linearizable request. */
  getAll(keys: readonly string[]): Promise<{ readonly values: readonly (string | null)[]; readonly revision: string }>;
  /** All keys that begin with `prefix` and sort before `end`, in order, and the revision at which they were read. */
  list(prefix: string, end?: string): Promise<{ readonly keys: readonly KeyValue[]; readonly revision: string }>;
  put(key: string, value: string, lease?: string): Promise<void>;
  delete(key: string): Promise<boolean>;
  /** Deletes all keys that begin with `prefix`. */
  deleteAll(prefix: string): Promise<void>;
  /** Applies the operations if all comparisons hold. Returns the resulting revision, or `null` if a comparison failed. */
  transaction(compares: readonly Compare[], operations: readonly Operation[]): Promise<string | null>;
  grantLease(ttlSeconds: number): Promise<string>;
  /** Renews a lease. `ttlSeconds` is 0 if it has expired. `revision` is the store revision on the responding member. */
  keepAlive(lease: string): Promise<{ readonly ttlSeconds: number; readonly revision: string | undefined }>;
  revokeLease(lease: string): Promise<void>;
  /**
   * Calls the API for users and roles (etcd documentation, "API reference: etcdserver.Auth").
   *
   * @param call such as `user/add`
   */
  manage(call: string, body: Readonly<Record<string, unknown>>): Promise<void>;
  /**
   * Watches a prefix from a revision. `onEnd` is called once, with the reason, if the stream ends, if no member with a leader responds in
   * time, or if the revision has been compacted. The caller must then list the keys again.
   *
   * A partitioned member keeps its streams open but sends no events. The watch therefore requires a leader ("hasleader", etcd
   * documentation, "API guarantees"), and checks the range with a linearizable read every few seconds. If the range has changed, a new
   * stream resumes from the last event.
   */
  watch(
    prefix: string,
    fromRevision: string,
    onEvents: (events: readonly WatchEvent[]) => void,
    onEnd: (reason: string) => void,
  ): { stop(): void };
}

/** Even an up-to-date watch stream is replaced after this many checks, because a firewall may silently drop an idle connection. */
const checksPerStream = 48;
/** The HTTP status to which the JSON gateway maps gRPC's UNAVAILABLE. */
const unavailable = 503;
/**
 * etcd's errors for an expired token, for a change of its users since the login, for newly enabled authentication, and for a user that the
 * login file may no longer name. etcd has not applied such a request, so it is safe to repeat.
 */
const needsNewToken = /invalid auth token|revision of auth store is old|user name is empty|permission denied/;
/** Without this header, etcd attributes a request without a token to its own certificate, and does not ask for a login. */
const anonymous = { accept: 'application/json' };
const authDisabled = /authentication is not enabled/;

const encode = (text: string): string => Buffer.from(text, 'utf8').toString('base64');
const decode = (text: string | undefined): string => Buffer.from(text ?? '', 'base64').toString('utf8');

/** The etcd key range, in base64, of all keys with this prefix. */
export function rangeOf(prefix: string): { readonly key: string; readonly range_end: string } {
  // The end is exclusive: the prefix with its last byte incremented.
  const end = Buffer.from(prefix, 'utf8');
  end[end.length - 1] = (end.at(-1) ?? 0) + 1;
  return { key: encode(prefix), range_end: end.toString('base64') };
}

interface RawKeyValue {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: string;
  readonly create_revision: string;
  readonly lease?: string;
}

interface Reply {
  readonly header?: { readonly revision?: string };
  readonly kvs?: readonly RawKeyValue[];
}

const toKeyValue = (raw: RawKeyValue): KeyValue => ({
  key: decode(raw.key),
  value: decode(raw.value),
  modRevision: raw.mod_revision,
  createRevision: raw.create_revision,
  ...(raw.lease !== undefined && { lease: raw.lease }),
});

/**
 * Creates a client for etcd's JSON gateway.
 * @param servers tried in turn if one does not respond, also for watches
 * @param timeoutMs timeout of a call at one endpoint, before `stretch` is applied
 * @param checkWatchMs interval of the check that a watch has missed nothing
 */
export function createEtcdJsonClient(
  servers: EtcdServers,
  timeoutMs = 5_000,
  checkWatchMs = 5_000,
  stretch = (ms: number): number => ms,
): EtcdJsonClient {
  const endpoints = endpointsOf(servers);
  const members = new EtcdEndpoints(endpoints, requesterOf(accessOf(servers)));

  const { login } = accessOf(servers);
  /** The latest login's authorization header. If etcd rejects it for a watch, the watch ends, and the next call logs in again. */
  let headers: OutgoingHttpHeaders = {};
  let loggedIn: Promise<void> | null = null;
  const logInOnce = (endpoint: string, file: string): Promise<void> =>
    (loggedIn ??= logIn(members.requester(endpoint), endpoint, file, stretch(timeoutMs)).then(
      (authorization) => void (headers = authorization),
      (error: unknown) => {
        loggedIn = null;
        throw error;
      },
    ));

  async function callMember(endpoint: string, path: string, body: unknown): Promise<Record<string, unknown>> {
    const send = members.requester(endpoint);
    if (login === undefined) return post(send, endpoint, path, body, stretch(timeoutMs));
    await logInOnce(endpoint, login);
    try {
      return await post(send, endpoint, path, body, stretch(timeoutMs), headers);
    } catch (error) {
      if (!(error instanceof EtcdError) || !needsNewToken.test(error.refusal ?? '')) throw error;
      loggedIn = null;
      await logInOnce(endpoint, login);
      return post(send, endpoint, path, body, stretch(timeoutMs), headers);
    }
  }

  async function call(path: string, body: unknown): Promise<Record<string, unknown>> {
    let failure: unknown;
    const tried: string[] = [];
    for (let member = members.choose(); member !== undefined; member = members.choose(tried)) {
      tried.push(member);
      try {
        return await callMember(member, path, body);
      } catch (error) {
        failure = error;
        // A refusal is final. Only a connection failure, a timeout or a member without a leader is retried on another member.
        if (error instanceof EtcdError && !error.isUnavailable) throw error;
        members.demote(member);
      }
    }
    if (failure instanceof EtcdError) throw failure;
    const reason = failure instanceof Error ? failure.message : 'no endpoint is configured';
    throw new EtcdError(`etcd at ${endpoints.join(', ')} does not answer: ${reason}`, { cause: failure });
  }

  return {
    async get(key) {
      const reply = (await call('/v3/kv/range', { key: encode(key) })) as Reply;
      const raw = reply.kvs?.[0];
      return raw === undefined ? null : toKeyValue(raw);
    },
    async getAll(keys) {
      const success = keys.map((key) => ({ request_range: { key: encode(key) } }));
      const { responses, header } = (await call('/v3/kv/txn', { success })) as Reply & { responses?: { response_range?: Reply }[] };
      if (responses?.length !== keys.length || typeof header?.revision !== 'string')
        throw new EtcdError('etcd sent an incomplete response to /v3/kv/txn');
      const values = responses.map(({ response_range: range }) => (range?.kvs?.[0] === undefined ? null : decode(range.kvs[0].value)));
      return { values, revision: header.revision };
    },
    async list(prefix, end) {
      const reply = (await call('/v3/kv/range', { ...rangeOf(prefix), ...(end !== undefined && { range_end: encode(end) }) })) as Reply;
      if (typeof reply.header?.revision !== 'string') throw new EtcdError('etcd answered /v3/kv/range without a revision');
      return { keys: (reply.kvs ?? []).map(toKeyValue), revision: reply.header.revision };
    },
    async put(key, value, lease) {
      await call('/v3/kv/put', { key: encode(key), value: encode(value), lease });
    },
    async delete(key) {
      const reply = (await call('/v3/kv/deleterange', { key: encode(key) })) as { deleted?: string };
      return reply.deleted !== undefined && reply.deleted !== '0';
    },
    async deleteAll(prefix) {
      await call('/v3/kv/deleterange', rangeOf(prefix));
    },
    async transaction(compares, operations) {
      const reply = (await call('/v3/kv/txn', {
        compare: compares.map((compare) =>
          'absent' in compare
            ? { key: encode(compare.key), target: 'CREATE', result: 'EQUAL', create_revision: '0' }
            : 'createRevision' in compare
              ? { key: encode(compare.key), target: 'CREATE', result: 'EQUAL', create_revision: compare.createRevision }
              : { key: encode(compare.key), target: 'MOD', result: 'EQUAL', mod_revision: compare.modRevision },
        ),
        success: operations.map((operation) =>
          'put' in operation
            ? { request_put: { key: encode(operation.put), value: encode(operation.value), lease: operation.lease } }
            : { request_delete_range: { key: encode(operation.delete) } },
        ),
      })) as Reply & { succeeded?: boolean };
      return reply.succeeded === true ? (reply.header?.revision ?? '') : null;
    },
    async grantLease(ttlSeconds) {
      const reply = (await call('/v3/lease/grant', { TTL: String(ttlSeconds) })) as { ID: string };
      return reply.ID;
    },
    async keepAlive(lease) {
      const { result, error } = (await call('/v3/lease/keepalive', { ID: lease })) as {
        result?: Reply & { TTL?: string };
        error?: { message?: string };
      };
      // A response without a result does not mean that the lease has expired, so it must not be reported as a TTL of 0.
      if (result === undefined) throw new EtcdError(`etcd did not renew the lease: ${error?.message ?? 'no reason given'}`);
      return { ttlSeconds: Number(result.TTL ?? 0), revision: result.header?.revision };
    },
    async revokeLease(lease) {
      await call('/v3/lease/revoke', { ID: lease });
    },
    async manage(method, body) {
      await call(`/v3/auth/${method}`, body);
    },
    watch(prefix, fromRevision, onEvents, onEnd) {
      let isStopped = false;
      /** The revision of the last event that was delivered. */
      let lastRevision = BigInt(fromRevision) - 1n;
      const streams = new Set<ClientRequest>();
      let nextCheck: NodeJS.Timeout | undefined;
      let checkedState = '';
      /**
       * Whether the watch has missed nothing since the last check. A missed put shows as a newer key, and a missed deletion in the count,
       * which ignores the revision filter.
       */
      const isUnchanged = async (endpoint: string): Promise<boolean> => {
        const seen = lastRevision;
        const newer = { ...rangeOf(prefix), min_mod_revision: String(seen + 1n), keys_only: true, limit: 1 };
        const { kvs = [], count = '0' } = (await callMember(endpoint, '/v3/kv/range', newer)) as { kvs?: unknown[]; count?: string };
        const previous = checkedState;
        checkedState = `${seen} ${count}`;
        return kvs.length === 0 && checkedState === previous;
      };
      const stop = (): void => {
        isStopped = true;
        clearTimeout(nextCheck);
        for (const stream of streams) stream.destroy();
      };
      const open = (): void => {
        const member = members.choose() ?? '';
        let isCreated = false;
        const fail = (reason: string): void => {
          // Ignore the failure of a stream that has been replaced.
          if (isStopped || !streams.has(stream)) return;
          stop();
          // Make the next watch prefer another member.
          members.demote(member);
          onEnd(reason);
        };
        let checks = 0;
        const checkLater = (): void => {
          checks += 1;
          const proceed = (isCurrent: boolean): void =>
            isStopped ? undefined : isCurrent && member === members.choose() && checks < checksPerStream ? checkLater() : open();
          const check = (): void => void isUnchanged(member).then(proceed, (error: Error) => fail(error.message));
          nextCheck = setTimeout(check, checkWatchMs).unref();
        };
        const handleLine = (line: string): void => {
          const message = tryJson(line) as WatchMessage | undefined;
          if (message === undefined) return fail('the response is not JSON');
          const { result } = message;
          if (result === undefined || result.canceled === true)
            return fail(message.error?.message ?? result?.cancel_reason ?? 'the watch was cancelled');
          if (!isCreated) {
            isCreated = true;
            for (const other of streams)
              if (other !== stream) {
                streams.delete(other);
                other.destroy();
              }
            checkLater();
          }
          // Skip the events that the previous stream has already delivered.
          const events = (result.events ?? []).filter(({ kv }) => BigInt(kv.mod_revision) > lastRevision);
          const last = events.at(-1);
          if (last === undefined) return;
          lastRevision = BigInt(last.kv.mod_revision);
          onEvents(
            events.map(({ type, kv }) => ({ type: type === 'DELETE' ? 'delete' : 'put', key: decode(kv.key), value: decode(kv.value) })),
          );
        };
        const stream = members.requester(member)(
          `${member.replace(/\/$/, '')}/v3/watch`,
          { method: 'POST', headers: { ...headers, 'content-type': 'application/json', 'grpc-metadata-hasleader': 'true' } },
          (response) => {
            const lines = createLines(Infinity, (line) => {
              if (line.trim() !== '' && !isStopped && streams.has(stream)) handleLine(line);
            });
            response.setEncoding('utf8').on('data', (chunk: string) => lines.take(chunk));
            response.on('end', () => {
              // etcd's own builds put no line break after the error that ends a stream.
              lines.take('\n');
              fail('the stream ended');
            });
            response.on('error', (error) => fail(error.message));
          },
        );
        streams.add(stream);
        stream.on('error', (error) => fail(error.message));
        AbortSignal.timeout(timeoutMs).addEventListener('abort', () =>
          isCreated ? undefined : fail(`no watch began within ${timeoutMs} ms`),
        );
        stream.setSocketKeepAlive(true, 1_000);
        stream.end(
          JSON.stringify({
            create_request: {
              ...rangeOf(prefix),
              start_revision: String(lastRevision + 1n),
              progress_notify: true,
            },
          }),
        );
      };
      open();
      return { stop };
    },
  };
}

interface WatchMessage {
  readonly error?: { readonly message?: string };
  readonly result?: {
    readonly canceled?: boolean;
    readonly cancel_reason?: string;
    readonly events?: readonly { readonly type?: string; readonly kv: RawKeyValue }[];
  };
}

/**
 * Logs in to etcd with the `name:password` in a file.
 * @returns the authorization header; `anonymous` if authentication is disabled
 */
async function logIn(send: Request, endpoint: string, file: string, timeoutMs: number): Promise<OutgoingHttpHeaders> {
  const [name = '', password = ''] = (contentOf(file)?.toString('utf8') ?? '').trim().split(/:(.*)/s);
  try {
    const { token } = await post(send, endpoint, '/v3/auth/authenticate', { name, password }, timeoutMs);
    return { authorization: String(token) };
  } catch (error) {
    if (error instanceof EtcdError && authDisabled.test(error.refusal ?? '')) return anonymous;
    throw error;
  }
}

function post(
  send: Request,
  endpoint: string,
  path: string,
  body: unknown,
  timeoutMs: number,
  headers: OutgoingHttpHeaders = {},
): Promise<Record<string, unknown>> {
  return new Promise((resolve, reject) => {
    const payload = JSON.stringify(body);
    const outgoing = send(
      `${endpoint.replace(/\/$/, '')}${path}`,
      {
        method: 'POST',
        headers: { ...headers, 'content-type': 'application/json', 'content-length': Buffer.byteLength(payload) },
      },
      (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('error', reject);
        response.on('end', () => {
          const text = Buffer.concat(chunks).toString('utf8');
          if (response.statusCode !== 200) {
            const isUnavailable = response.statusCode === unavailable;
            reject(
              new EtcdError(`etcd refused ${path}: ${response.statusCode} ${text.trim()}`, {
                refusal: gatewayMessage(text),
                isUnavailable,
              }),
            );
            return;
          }
          try {
            const reply = JSON.parse(text) as unknown;
            if (typeof reply !== 'object' || reply === null) throw new Error(`it responded with ${text.slice(0, 100)}`);
            resolve(reply as Record<string, unknown>);
          } catch (error) {
            reject(new EtcdError(`etcd's response to ${path} is not JSON`, { cause: error }));
          }
        });
      },
    );
    const deadline = setTimeout(() => outgoing.destroy(new Error('no answer in time')), timeoutMs).unref();
    outgoing.on('close', () => clearTimeout(deadline));
    outgoing.on('error', reject);
    outgoing.end(payload);
  });
}

/** Extracts the message from an error of the JSON gateway, `{"code": …, "message": …}`. */
function gatewayMessage(text: string): string {
  return (tryJson(text) as { message?: string } | undefined)?.message ?? text.trim();
}
