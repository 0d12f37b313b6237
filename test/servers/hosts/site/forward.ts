/** forward.ts SOCKET HOST PORT: forwards a Unix socket to a TCP port in this network namespace, until the end of input. */
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

const [socket = '', host = '', port = ''] = process.argv.slice(2);

createServer((client) => {
  // When the floating address has moved, its new owner answers a keepalive probe with a reset.
  const server = connect({ host, port: Number(port), noDelay: true, keepAlive: true, keepAliveInitialDelay: 1_000 });
  pipeline(client, server, client, () => client.destroy());
}).listen(socket, () => process.stdout.write('ready\n'));
process.stdin.on('end', () => process.exit()).resume();
