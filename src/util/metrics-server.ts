/** Serves `GET /metrics` on a TCP port of its own. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { errorMessageOf } from '../domain/errors.ts';

export interface MetricsServerOptions {
  readonly address: string;
  /** The first free one is used. */
  readonly ports: readonly number[];
  /** Returns Prometheus' text format. */
  readonly scrape: () => Promise<string>;
  /** Called at most once. The server keeps trying, because a metrics port is no reason to stop serving users. */
  readonly onListenError: (reason: string) => void;
}

const retryMs = 2_000;
const maxConnections = 64;

/** @returns a function that stops the server */
export function serveMetrics({ address, ports, scrape, onListenError }: MetricsServerOptions): () => void {
  const server = createServer({ requestTimeout: 10_000 }, ({ method, url = '' }, response) => {
    if (url.split('?')[0] !== '/metrics') response.writeHead(404).end('Metrics are at /metrics.\n');
    else if (method !== 'GET' && method !== 'HEAD') response.writeHead(405, { allow: 'GET, HEAD' }).end();
    else
      scrape().then(
        (text) => response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }).end(text),
        (error: unknown) => response.writeHead(500, { 'content-type': 'text/plain' }).end(`${errorMessageOf(error)}\n`),
      );
  });
  server.maxConnections = maxConnections;
  // A failed accept must not crash the process.
  server.on('error', () => undefined);

  let retry: NodeJS.Timeout | undefined;
  const listen = async (): Promise<void> => {
    let failure: unknown;
    for (const port of ports) {
      try {
        await once(server.listen(port, address), 'listening');
        return;
      } catch (error) {
        failure = error;
      }
    }
    if (retry === undefined) onListenError(errorMessageOf(failure));
    retry = setTimeout(() => void listen(), retryMs);
  };
  void listen();
  return () => {
    clearTimeout(retry);
    server.close();
    server.closeAllConnections();
  };
}
