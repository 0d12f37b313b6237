/**
 * Relays connections from a Unix socket to a TCP address in this network namespace. The file system is shared between namespaces, so a
 * program outside can reach a server inside.
 *
 *     node socket-relay.ts /tmp/…/etcd.sock 10.50.0.1 2379
 */
import { connect, createServer, type Server, type Socket } from 'node:net';

/** A server that relays each connection to the socket that `open` returns. */
export function createRelay(open: () => Socket): Server {
  return createServer((from) => {
    const to = open();
    for (const [one, other] of [
      [from, to],
      [to, from],
    ] as const) {
      one.on('error', () => other.destroy());
      one.on('close', () => other.destroy());
      one.pipe(other);
    }
  });
}

if (import.meta.main) {
  const [path = '', host = '', port = ''] = process.argv.slice(2);
  createRelay(() => connect(Number(port), host)).listen(path, () => process.stdout.write('open\n'));
}
