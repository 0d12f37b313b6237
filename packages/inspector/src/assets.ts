/**
 * Serves the page's built files from one folder. Precompressed variants are preferred, and files with hashed names are cached for a year.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import Negotiator from 'negotiator';
import sirv from 'sirv';

/** The page may load resources from, and connect to, this server only. */
export const contentSecurityPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "worker-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "font-src 'self'",
  "connect-src 'self'",
  "manifest-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

function setHeaders(response: ServerResponse, path: string): void {
  const isHashed = /[.-][\w-]{8,}\.(?!html$)\w+$/.test(path);
  response.setHeader('cache-control', isHashed ? 'public, max-age=31536000, immutable' : 'no-cache');
  response.setHeader('vary', 'accept-encoding');
}

/** Serves the requested file, or `index.html` for `/`. Returns false if there is no such file. */
export function serveAsset(folder: string, request: IncomingMessage, response: ServerResponse): boolean {
  // sirv ignores the header's weights.
  request.headers['accept-encoding'] = new Negotiator(request).encodings(['br', 'gzip']).join();
  // sirv neither handles a read error, which would end the process, nor closes the file when the client disconnects.
  response.once('pipe', (file: Readable) => {
    file.once('error', () => response.destroy());
    response.once('close', () => file.destroy());
  });
  // With `dev`, it looks up each file on request instead of listing the folder.
  sirv(folder, { dev: true, brotli: true, gzip: true, setHeaders })(request, response, () => {});
  return response.headersSent;
}
