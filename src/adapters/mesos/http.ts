/** HTTP requests to a Mesos master: credentials, TLS, redirects to the leading master, and response size limits. */
import { Agent, request, type Dispatcher } from 'undici';
import { RegentError } from '../../domain/errors.ts';
import { mediaTypes, type Encoding } from '../../protocols/mesos/codec.ts';
import { defaultMaxRecordBytes } from '../../protocols/record-io.ts';
import { readAtMost } from '../../util/streams.ts';

export interface MasterAccess {
  /** The principal to authenticate as. Omit it if the master does not authenticate. */
  readonly principal?: string | undefined;
  readonly secret?: string | undefined;
  /** The certificate authority, in PEM, that must have signed the masters' certificates. It replaces Node's default authorities. */
  readonly ca?: string | undefined;
  readonly encoding: Encoding;
  readonly timeoutMs: number;
}

export interface MasterHttp {
  /** Posts on a separate connection, for a streaming response. Follows redirects, and calls `onTarget` before each request. */
  open(url: string, body: Uint8Array, signal: AbortSignal, onTarget: (url: string) => void): Promise<Dispatcher.ResponseData>;
  /** Posts on the single connection for calls, so that they arrive in order. */
  post(
    url: string,
    body: Uint8Array,
    headers: Readonly<Record<string, string>>,
  ): Promise<{ readonly status: number; readonly text: string }>;
  close(): Promise<void>;
}

const maxRedirects = 5;
/** TCP keepalive detects a master whose host is gone about 10 s after this, long before five heartbeats are missed. */
const keepAliveMs = 2_000;
/** A text response is truncated to this size. */
const maxTextBytes = 16 * 1024;

export function createMasterHttp({ principal, secret, ca, encoding, timeoutMs }: MasterAccess): MasterHttp {
  const common = { 'content-type': mediaTypes[encoding], accept: mediaTypes[encoding], ...loginHeader({ principal, secret }) };
  const connect = { timeout: timeoutMs, keepAliveInitialDelay: keepAliveMs, ...(ca === undefined ? {} : { ca }) };
  // A stream has no body timeout, because it stays open indefinitely. Missed heartbeats reveal an unresponsive master.
  const streams = new Agent({ connect, headersTimeout: timeoutMs, bodyTimeout: 0, pipelining: 1 });
  // Calls must arrive in order, and HTTP/2 to a proxy would send them side by side.
  const calls = new Agent({ connect, headersTimeout: timeoutMs, bodyTimeout: timeoutMs, pipelining: 1, connections: 1, allowH2: false });

  return {
    async open(url, body, signal, onTarget) {
      let target = url;
      for (let hop = 0; hop <= maxRedirects; hop += 1) {
        onTarget(target);
        const response = await request(target, { method: 'POST', headers: common, body, dispatcher: streams, signal });
        // Destroying an unread body emits a harmless error.
        response.body.on('error', () => undefined);
        if (response.statusCode !== 307) return response;
        response.body.destroy();
        target = redirectTarget(target, response.headers['location']);
      }
      throw new RegentError('REGENT_MESOS_REFUSED', `${url} redirects more than ${maxRedirects} times`, {
        next: 'Check that the masters agree on their leader.',
      });
    },
    async post(url, body, headers) {
      const response = await request(url, {
        method: 'POST',
        headers: { ...common, ...headers },
        body,
        dispatcher: calls,
        signal: AbortSignal.timeout(timeoutMs),
      });
      return { status: response.statusCode, text: await readText(response.body) };
    },
    async close() {
      await Promise.all([streams.destroy(), calls.destroy()]);
    },
  };
}

/** The basic authentication header for masters and agents (`--http_credentials`, `--credentials`). Empty without a principal. */
export function loginHeader({ principal, secret }: Pick<MasterAccess, 'principal' | 'secret'>): Readonly<Record<string, string>> {
  return principal === undefined ? {} : { authorization: `Basic ${Buffer.from(`${principal}:${secret ?? ''}`).toString('base64')}` };
}

/** Reads at most `maxTextBytes` of a response, and discards the rest. */
export async function readText(body: Dispatcher.ResponseData['body']): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of body) {
    chunks.push(chunk as Buffer);
    size += (chunk as Buffer).length;
    // Leaving the loop destroys the stream.
    if (size >= maxTextBytes) break;
  }
  return Buffer.concat(chunks).subarray(0, maxTextBytes).toString('utf8').trim();
}

/** Reads a whole response. Rejects with `REGENT_MESOS_REFUSED` if it exceeds `maxBytes`. */
export function readBytes(body: Dispatcher.ResponseData['body'], maxBytes = defaultMaxRecordBytes): Promise<Uint8Array> {
  return readAtMost(body, maxBytes, () => new RegentError('REGENT_MESOS_REFUSED', `an answer is longer than ${maxBytes} bytes`));
}

/** Resolves a redirect; Mesos omits the scheme (`//host:port/path`). A downgrade from TLS is refused, because the secret is sent too. */
export function redirectTarget(from: string, location: string | string[] | undefined): string {
  if (typeof location !== 'string' || !URL.canParse(location, from))
    throw new RegentError('REGENT_MESOS_REFUSED', `${from} redirects without a valid location`);
  const target = new URL(location, from);
  const isAllowed = target.protocol === 'https:' || (target.protocol === 'http:' && !from.startsWith('https:'));
  if (!isAllowed) throw new RegentError('REGENT_MESOS_REFUSED', `${from} redirects to ${target.href}, which is not allowed`);
  return target.href;
}
