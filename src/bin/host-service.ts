/** `host-service.ts NAME stdio` serves one request over SSH, and `host-service.ts NAME socket` the socket that systemd passes. */
import { duplexPair, type Duplex } from 'node:stream';
import { hostPaths } from '../modes/servers/paths.ts';
import { serveRequest } from '../modes/servers/host-service/operations.ts';

/** The first socket that systemd passes (sd_listen_fds(3)). */
const firstPassedDescriptor = 3;
const idleMs = 40_000;
/** An idle service exits at once above this size. Frequent scrapes would otherwise keep the libraries of `verify` in memory. */
const maxIdleBytes = 128 * 1024 ** 2;

const [name = '', transport] = process.argv.slice(2);
const exit = (): never => process.exit(0);

if (transport === 'stdio') {
  const [client, stdio] = duplexPair();
  process.stdin.on('error', () => client.destroy()).pipe(stdio);
  stdio.pipe(process.stdout).on('error', () => client.destroy());
  await serveRequest(name, client);
  process.stdout.write('', exit);
} else {
  const { createServer } = await import('node:tls');
  const { hostIdentity, isHostCertificate } = await import('../modes/servers/host-service/mesh-channel.ts');
  const options = { requestCert: true, handshakeTimeout: 20_000, noDelay: true, keepAlive: true, keepAliveInitialDelay: 10_000 };
  const server = createServer(options, (socket) => {
    if (isHostCertificate(socket.getPeerCertificate())) void serveRequest(name, socket);
    else socket.destroy();
  });
  let connections = 0;
  const idle = setTimeout(() => connections === 0 && exit(), idleMs);
  server.prependListener('connection', (socket: Duplex) => {
    // The certificate may have been renewed.
    server.setSecureContext(hostIdentity(hostPaths(name)));
    connections += 1;
    socket.once('close', () => {
      connections -= 1;
      if (connections === 0 && process.memoryUsage.rss() > maxIdleBytes) exit();
      idle.refresh();
    });
  });
  server.on('tlsClientError', (_, socket) => socket.destroy()).listen({ fd: firstPassedDescriptor });
}
