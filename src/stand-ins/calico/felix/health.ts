/** Felix's health endpoints: `/liveness`, and `/readiness`, which succeeds once the dataplane has been synced with the datastore. */
import type { Server } from 'node:http';

// An import statement would evaluate all of the module's lazy exports, which costs 15 MB of memory.
const { createServer } = process.getBuiltinModule('node:http');

const retryDelayMs = 1_000;

/** Serves until the process exits. If the port is in use, retries every second. */
export function serveHealth(host: string, port: number, isReady: () => boolean, warn: (message: string) => void): Server {
  const server = createServer((request, response) => {
    const known = new Map([
      ['/liveness', true],
      ['/readiness', isReady()],
    ]);
    const isHealthy = known.get(request.url ?? '');
    response.writeHead(isHealthy === undefined ? 404 : isHealthy ? 200 : 503, { 'content-type': 'text/plain', connection: 'close' });
    response.end(isHealthy === undefined ? 'not found\n' : isHealthy ? 'ready\n' : 'not ready\n');
  });
  server.on('error', (error) => {
    warn(`health cannot be served at ${host}:${port}: ${error.message}`);
    setTimeout(() => server.listen(port, host), retryDelayMs).unref();
  });
  server.listen(port, host);
  return server;
}
