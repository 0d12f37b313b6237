/** HTTP server helpers shared by the master and the agent. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createLogger } from '../../util/logger.ts';

export const maxBodyBytes = 16 * 1024 * 1024;
/** Time allowed for receiving a complete request. */
const requestTimeoutMs = 30_000;

/** How long the rest of a rejected body is read and discarded before the connection closes. */
const lingerMs = 1_000;

/** Creates a server that responds with a plain-text error to malformed HTTP, and to any exception from `handle`. */
export function serve(handle: (request: IncomingMessage, response: ServerResponse) => Promise<void> | void): Server {
  const server = createServer({ requestTimeout: requestTimeoutMs, maxHeaderSize: 16 * 1024 }, (request, response) => {
    response.on('error', () => undefined);
    request.on('error', () => undefined);
    void (async () => handle(request, response))().catch((error: unknown) => {
      const reason = error instanceof Error ? error.message : String(error);
      log('request failed', { path: (request.url ?? '').slice(0, 200), error: reason.slice(0, 500) });
      if (response.headersSent) response.destroy();
      else sendText(response, 400, `Failed to handle the request: ${reason.slice(0, 500)}`);
    });
  });
  server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
    if (!socket.writable || error.code === 'ECONNRESET') {
      socket.destroy();
      return;
    }
    const [status, message] = refusals[error.code ?? ''] ?? ['400 Bad Request', `Failed to parse the request: ${error.message}`];
    socket.end(
      `HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: ` +
        `${Buffer.byteLength(message)}\r\n\r\n${message}`,
    );
  });
  return server;
}

const refusals: Readonly<Record<string, readonly [status: string, message: string]>> = {
  HPE_HEADER_OVERFLOW: ['431 Request Header Fields Too Large', 'The headers are too long'],
  ERR_HTTP_REQUEST_TIMEOUT: ['408 Request Timeout', 'The request is incomplete'],
};

/** Reads a request body. If it is too large, responds with 413, closes the connection and resolves to `null`. */
export function readBody(request: IncomingMessage, response: ServerResponse): Promise<Buffer | null> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let size = 0;
    const refuse = (): void => {
      request.removeAllListeners('data');
      request.resume();
      chunks.length = 0;
      const message = `The body is longer than ${maxBodyBytes} bytes`;
      response.writeHead(413, {
        'content-type': 'text/plain; charset=utf-8',
        'content-length': String(Buffer.byteLength(message)),
        connection: 'close',
      });
      response.write(message);
      // Closing with unread data would reset the connection, and the client could lose the response.
      const linger = setTimeout(() => response.end(), lingerMs);
      request.once('end', () => response.end());
      response.once('close', () => clearTimeout(linger));
      response.once('finish', () => request.socket.destroySoon());
      resolve(null);
    };
    if (Number(request.headers['content-length'] ?? 0) > maxBodyBytes) refuse();
    else
      request.on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (size > maxBodyBytes) refuse();
        else chunks.push(chunk);
      });
    request.once('end', () => resolve(Buffer.concat(chunks)));
    request.once('error', reject);
    request.once('close', () => reject(new Error('the request was aborted')));
  });
}

export function sendText(response: ServerResponse, status: number, text: string, headers: Record<string, string> = {}): void {
  const body = Buffer.from(text);
  response.writeHead(status, { ...headers, 'content-type': 'text/plain; charset=utf-8', 'content-length': String(body.length) });
  response.end(body);
}

export function sendJson(response: ServerResponse, value: unknown): void {
  const body = Buffer.from(JSON.stringify(value));
  response.writeHead(200, { 'content-type': 'application/json', 'content-length': String(body.length) });
  response.end(body);
}

export function sendEmpty(response: ServerResponse, status: number, headers: Record<string, string> = {}): void {
  response.writeHead(status, { ...headers, 'content-length': '0' });
  response.end();
}

const logger = createLogger();

export function log(event: string, detail: Readonly<Record<string, unknown>> = {}): void {
  logger.info(detail, event);
}
