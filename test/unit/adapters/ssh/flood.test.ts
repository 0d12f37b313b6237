/** A container's sshd is untrusted. A flood of output must not exhaust the daemon's memory or time. */
import assert from 'node:assert/strict';
import { createServer, Socket, type AddressInfo } from 'node:net';
import { after, before, mock, test } from 'node:test';
import ssh2 from 'ssh2';
import { connect, type SshConnection } from '../../../../src/adapters/ssh/connection.ts';

const key = ssh2.utils.generateKeyPairSync('ed25519');
/** The bytes that the server has written. It writes for as long as the client reads. */
let written = 0;
const server = new ssh2.Server({ hostKeys: [key.private] }, (client) => {
  client.on('authentication', (context) => context.accept());
  client.on('error', () => {});
  client.on('session', (accept) =>
    accept().on('exec', (acceptExec) => {
      const stream = acceptExec();
      const piece = 'x\n'.repeat(16 * 1024);
      const write = (): void => {
        while (!stream.destroyed && stream.write(piece)) written += piece.length;
      };
      stream.on('drain', write);
      write();
    }),
  );
});
/** The sockets are destroyed at the end, because a flooding server does not close gracefully. */
const sockets: Socket[] = [];
const listener = createServer((socket) => {
  sockets.push(socket);
  server.injectSocket(socket);
});
let connection: SshConnection;
const setNoDelay = mock.method(Socket.prototype, 'setNoDelay');
before(async () => {
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  const { port } = listener.address() as AddressInfo;
  connection = await connect({ host: '127.0.0.1', port, username: 'root', privateKeys: [key.private], fingerprint: null });
});
after(() => {
  for (const socket of sockets) socket.destroy();
  listener.close();
});

test("Nagle's algorithm is disabled", () => {
  assert.ok(setNoDelay.mock.calls.some(({ this: socket, arguments: [isSet] }) => isSet === true && !sockets.includes(socket as Socket)));
});

test('a command with endless output fails, and names the limit', async () => {
  const answer = connection.run('flood', { signal: new AbortController().signal });
  await assert.rejects(answer, { code: 'REGENT_NODE_UNREACHABLE', message: /its output exceeds 1024 KiB/ });
});

test('an endless log is read at a bounded rate', async () => {
  written = 0;
  let lines = 0;
  const following = connection.follow(
    'flood',
    () => (lines += 1),
    () => {},
  );
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  following.stop();
  assert.ok(lines > 0 && lines < 200_000, `${lines} lines`);
  assert.ok(written < 16 * 1024 ** 2, `${written} bytes`);
});
