/** Decides which request and response headers are forwarded and which are added (RFC 9110, 7.6). Latin-1 preserves their bytes. */
import { STATUS_CODES, type IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';

/** The size limit of request line and headers, in bytes. It equals Jupyter's own limit (Tornado, `max_header_size`). */
export const maxHeadBytes = 65_536;

/** Hop-by-hop headers, which a proxy must not forward (RFC 9110, 7.6.1). */
const hopByHop = ['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade', 'te', 'trailer'];
/** Headers that frame or address a message. They are forwarded even if `Connection` lists them. */
const indispensable = new Set(['host', 'content-length']);
/** Matches the headers that Jupyter and programs behind it trust as set by a proxy. They are stripped from other clients' requests. */
const isProxyHeader = (name: string): boolean =>
  name.startsWith('x-forwarded-') || name === 'forwarded' || name === 'x-real-ip' || name === 'x-scheme';

/** Only a gateway may set this header. */
export const identityHeader = 'x-forwarded-regent-identity';

/** What Jupyter gets of a request while logins are on. */
export interface Admission {
  readonly url: string;
  readonly headers: (headers: readonly string[]) => string[];
}

type Headers = Pick<IncomingMessage, 'rawHeaders' | 'headersDistinct'>;

/** Returns alternating names and values, without the standard hop-by-hop headers and those that `Connection` lists. */
export function endToEnd({ rawHeaders, headersDistinct }: Headers, isExcluded: (name: string) => boolean = () => false): string[] {
  const named = (headersDistinct['connection'] ?? []).flatMap((value) => value.toLowerCase().split(',')).map((name) => name.trim());
  const dropped = new Set([...named.filter((name) => !indispensable.has(name)), ...hopByHop]);
  const headers: string[] = [];
  for (let k = 0; k < rawHeaders.length; k += 2) {
    const name = rawHeaders[k] ?? '';
    if (!dropped.has(name.toLowerCase()) && !isExcluded(name.toLowerCase())) headers.push(name, rawHeaders[k + 1] ?? '');
  }
  return headers;
}

/** The scheme and host that the browser used for its request. */
export interface OriginalRequest {
  readonly protocol: string;
  readonly host: string | undefined;
  /** Whether the request came through a trusted proxy, whose other forwarding headers are then passed on too. */
  readonly isFromTrustedProxy: boolean;
  readonly admission?: Admission;
}

/**
 * Takes scheme and host from the `X-Forwarded-*` headers only if the peer is a trusted proxy, because any other client could forge them.
 */
export function originalRequestOf(
  { headersDistinct, headers, socket }: IncomingMessage,
  isTrusted: (address: string) => boolean,
): OriginalRequest {
  const isFromTrustedProxy = isTrusted(socket.remoteAddress ?? '');
  const forwarded = (name: string): string | undefined => (isFromTrustedProxy ? headersDistinct[name]?.[0] : undefined);
  return {
    protocol: forwarded('x-forwarded-proto') ?? ('encrypted' in socket ? 'https' : 'http'),
    host: forwarded('x-forwarded-host') ?? headers.host,
    isFromTrustedProxy,
  };
}

/** Returns the headers to send to Jupyter. `Host` and one each of `X-Forwarded-For`, `-Proto` and `-Host` describe the original request. */
export function headersToJupyter(incoming: IncomingMessage, { protocol, host, isFromTrustedProxy }: OriginalRequest): string[] {
  const replaced = new Set(['host', 'x-forwarded-for', 'x-forwarded-proto', 'x-forwarded-host', identityHeader]);
  const headers = endToEnd(incoming, (name) => replaced.has(name) || (!isFromTrustedProxy && isProxyHeader(name)));
  const before = isFromTrustedProxy ? (incoming.headersDistinct['x-forwarded-for'] ?? []) : [];
  headers.push('X-Forwarded-For', [...before, incoming.socket.remoteAddress ?? ''].join(', '), 'X-Forwarded-Proto', protocol);
  if (host !== undefined) headers.push('X-Forwarded-Host', host);
  // An HTTP/1.0 request may lack Host. Jupyter's own server treats that as 127.0.0.1 too.
  return ['Host', host ?? '127.0.0.1', ...headers];
}

/** Returns the size in bytes of the request line and headers as they are sent to Jupyter. */
export function headLength({ method, url }: IncomingMessage, headers: readonly string[]): number {
  return headOf(`${method} ${url} HTTP/1.1`, headers).length;
}

/** Serializes the start line and headers of a request or response. */
export function headOf(firstLine: string, headers: readonly string[]): Buffer {
  let head = `${firstLine}\r\n`;
  for (let k = 0; k < headers.length; k += 2) head += `${headers[k]}: ${headers[k + 1]}\r\n`;
  return Buffer.from(`${head}\r\n`, 'latin1');
}

export const tooLarge = `The request line and headers are larger than ${maxHeadBytes / 1024} kB: delete cookies for this site.\n`;
export const noHost = 'An HTTP/1.1 request must have a Host header.\n';
/** Delay before destroying the socket. A client that is still sending would lose the response if it were destroyed immediately. */
const lingerMs = 1_000;

/** Writes a plain-text response directly to a socket that has no `ServerResponse`, and closes the connection. */
export function respondOnSocket(socket: Duplex, status: number, message: string): void {
  const length = Buffer.byteLength(message);
  const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: ${length}\r\n`;
  socket.end(`${head}Connection: close\r\n\r\n${message}`);
  const timer = setTimeout(() => socket.destroy(), lingerMs);
  socket.once('close', () => clearTimeout(timer));
}

/** Maps the code of Node's `clientError` to the status and message of the response. */
export function refusalOf(code: string | undefined, usesTls: boolean): readonly [status: number, message: string] {
  if (code === 'HPE_HEADER_OVERFLOW') return [431, tooLarge];
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT' || code === 'ERR_TLS_HANDSHAKE_TIMEOUT') return [408, 'The request timed out.\n'];
  return [400, `Invalid HTTP/1.1 request.${usesTls ? '' : ' This port does not use TLS.'}\n`];
}
