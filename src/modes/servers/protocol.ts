/**
 * Requests to a host and their replies, each a line of JSON, so that no secret appears in a command line. Work lasts until the client
 * disconnects. The host service takes one request per connection, over SSH or over TLS in the mesh, and its client may be of another
 * release. The deployer takes any number over SSH, and always runs from its client's version.
 */
import type { Duplex, Readable, Writable } from 'node:stream';
import { decodeError, encodeError } from '../../api/errors.ts';
import type { Verification } from '../../api/routes/diagnostics.ts';
import { RegentError } from '../../domain/errors.ts';
import type { HostReport } from '../../domain/monitoring/host-health.ts';
import type { RunningContainer } from '../../ports/container-engine.ts';
import type { Finding } from '../../host/checks/result.ts';
import type { Host } from './deployment.ts';
import type { Deployer } from './host/deployer.ts';
import type { Call } from './server.ts';
import type { Listener } from '../../operations/verify/cluster-view.ts';

export interface LogQuery {
  readonly service?: string | undefined;
  readonly lines: number;
  readonly follow: boolean;
  /** Continues after this entry, instead of starting `lines` from the end. */
  readonly cursor?: string | undefined;
}

export interface LogEntry {
  readonly atMs: number;
  readonly service: string;
  readonly message: string;
}

export interface Inventory {
  /** `null` if the site runs Mesos. */
  readonly containers: readonly RunningContainer[] | null;
  /** The cluster's own TCP ports, and a canary that listens until the client disconnects. */
  readonly listeners: readonly Listener[];
}

/** The operations of the host service. */
export interface Operations {
  readonly report: { readonly input: null; readonly reply: HostReport };
  readonly addresses: { readonly input: null; readonly reply: readonly string[] };
  readonly inventory: { readonly input: null; readonly reply: Inventory };
  /** Replies in batches, and with `null` at the end. An empty batch shows that the host is still alive. */
  readonly logs: {
    readonly input: LogQuery;
    readonly reply: { readonly entries: readonly LogEntry[]; readonly cursor: string | undefined } | null;
  };
  /** `verify`, `agents`, `token` and `api` are served only by control hosts. */
  readonly verify: { readonly input: null; readonly reply: Verification };
  /** The guarantees that the site's own Mesos agents do not give. */
  readonly agents: { readonly input: null; readonly reply: readonly Finding[] };
  readonly token: { readonly input: null; readonly reply: string };
  /** Replies once the host's daemon is active. The connection then leads to its API socket. */
  readonly api: { readonly input: null; readonly reply: null };
}

export type Operation = keyof Operations;
export type Reply<K extends Operation> = Operations[K]['reply'];

/** Connects to the service of a host. */
export type OpenHost = (host: Host) => Duplex;

export const logHeartbeatMs = 5_000;
const maxLineBytes = 32 * 1024 ** 2;

/** Writes a message as JSON. It starts on a new line, because a login script may have printed something. */
export const writeMessage = (stream: Writable, message: object): boolean => stream.write(`\n${JSON.stringify({ regent: message })}\n`);

/** Reads the next message, and leaves any following bytes in the stream. Aborting destroys the stream. */
export async function readMessage(stream: Readable, signal?: AbortSignal): Promise<unknown> {
  for (;;) {
    const line = await readLine(stream, signal);
    if (line.startsWith('{"regent":')) return (JSON.parse(line) as { readonly regent: unknown }).regent;
  }
}

function readLine(stream: Readable, signal?: AbortSignal): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const chunks: Buffer[] = [];
  let bytes = 0;
  const onAbort = (): void => {
    reject(signal?.reason);
    stream.destroy();
  };
  const onEnd = (): void => reject(stream.errored ?? new Error('the connection was closed'));
  const onReadable = (): void => {
    for (let chunk; (chunk = stream.read() as Buffer | null) !== null;) {
      const end = chunk.indexOf('\n');
      if (end >= 0) {
        stream.off('readable', onReadable).unshift(chunk.subarray(end + 1));
        return resolve(Buffer.concat([...chunks, chunk.subarray(0, end)]).toString());
      }
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > maxLineBytes) return void stream.destroy(new Error('a message is too long'));
    }
  };
  signal?.addEventListener('abort', onAbort);
  stream.on('readable', onReadable).on('end', onEnd).on('close', onEnd);
  if (signal?.aborted === true) onAbort();
  else if (stream.readable) onReadable();
  else onEnd();
  return promise.finally(() => {
    signal?.removeEventListener('abort', onAbort);
    stream.off('readable', onReadable).off('end', onEnd).off('close', onEnd);
  });
}

/** One request to the host service. Disposing of it disconnects. */
export class HostCall<K extends Operation> implements Disposable {
  readonly stream: Duplex;

  constructor(stream: Duplex, operation: K, input: Operations[K]['input']) {
    // `next` reports the error.
    this.stream = stream.on('error', () => undefined);
    writeMessage(stream, { operation, input });
  }

  async next(signal: AbortSignal): Promise<Reply<K>> {
    const message = (await readMessage(this.stream, signal)) as { readonly reply: Reply<K> };
    const error = decodeError(message);
    if (error === null) return message.reply;
    this.stream.destroy();
    throw error;
  }

  [Symbol.dispose](): void {
    this.stream.destroy();
  }
}

export async function askHost<K extends Exclude<Operation, 'logs'>>(stream: Duplex, operation: K, signal: AbortSignal): Promise<Reply<K>> {
  using call = new HostCall(stream, operation, null);
  return await call.next(signal);
}

/** Runs the requests concurrently, and replies in their order. Resolves as soon as the client disconnects. */
export async function serveCalls(deployer: Deployer, requests: Readable, replies: Writable): Promise<void> {
  let replied: Promise<unknown> = Promise.resolve();
  for (let request; (request = await readMessage(requests).catch(() => null)) !== null;) {
    const { operation, input } = request as { readonly operation: keyof Deployer; readonly input: readonly unknown[] };
    const result = Promise.try((): unknown => Reflect.apply(deployer[operation], deployer, input));
    const message = result.then((reply) => ({ reply }), encodeError);
    replied = replied.then(async () => writeMessage(replies, await message));
  }
}

/**
 * Returns a function that calls the deployer's operations over these streams.
 * @param exited resolves to the error for all calls once the deployer has exited
 * @param onProgress receives the lines that the deployer sends between its replies
 */
export function callsOver(
  label: string,
  replies: Readable,
  requests: Writable,
  exited: Promise<Error>,
  onProgress?: (line: string) => void,
): Call {
  async function readReply(): Promise<unknown> {
    for (;;) {
      const message = (await readMessage(replies)) as { readonly progress?: string };
      if (message.progress === undefined) return message;
      onProgress?.(message.progress);
    }
  }

  let latest: Promise<unknown> = Promise.resolve();
  return async (operation, ...input) => {
    writeMessage(requests, { operation, input });
    latest = latest.then(readReply).catch(() => exited);
    const message = await latest;
    if (message instanceof Error) throw message;
    const error = decodeError(message);
    if (error === null) return (message as { readonly reply: never }).reply;
    const next = error.next ?? 'Fix the cause, then repeat the command to resume.';
    throw new RegentError(error.code as `REGENT_${string}`, `${label}: ${error.message}`, { next });
  };
}
