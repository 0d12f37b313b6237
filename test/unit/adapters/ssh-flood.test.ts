/** A container's sshd is the container's: whatever it says, the daemon keeps a bounded part of it, and time for the others. */
import assert from 'node:assert/strict';
import { createServer, Socket, type AddressInfo } from 'node:net';
import { after, before, mock, test } from 'node:test';
import ssh2 from 'ssh2';
import { connect, type SshConnection } from '../../../src/adapters/ssh/connection.ts';

const key = ssh2.utils.generateKeyPairSync('ed25519');
/** Writes until the client takes no more, and tells how much that was. */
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
/** A server that floods does not end when it is asked to. */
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

test('a small packet does not wait until the one before has been confirmed', () => {
  assert.ok(setNoDelay.mock.calls.some(({ this: socket, arguments: [isSet] }) => isSet === true && !sockets.includes(socket as Socket)));
});

test('an answer without an end is given up, with its reason', async () => {
  const answer = connection.run('flood', { signal: new AbortController().signal });
  await assert.rejects(answer, { code: 'REGENT_NODE_UNREACHABLE', message: /its output exceeds 1024 KiB/ });
});

test('lines without an end are heard at a bounded pace', async () => {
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
