/** Offers the proxy inside a container, as a UNIX socket that its sshd forwards. The container itself opens no connection to a host. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { promisify } from 'node:util';
import { Client } from 'ssh2';

export interface TunnelLogin {
  readonly privateKeys: readonly string[];
  /** `SHA256:…` of the container's host key. */
  readonly fingerprint: string;
}

/** Read by container/egress.py. */
const socketPath = '/run/regent/egress.sock';
const maxConnections = 256;
const setupTimeoutMs = 10_000;

/** Resolves once the socket is in place. A failure, then or later, closes `socket`. */
export async function openTunnel(socket: Socket, { privateKeys, fingerprint }: TunnelLogin, accept: (client: Duplex) => void) {
  const client = new Client();
  using _deadline = setTimeout(() => socket.destroy(), setupTimeoutMs);
  let connections = 0;
  client.on('error', () => socket.destroy());
  client.on('unix connection', (_info, open, reject) => {
    if (connections >= maxConnections) return reject();
    connections += 1;
    accept(open().once('close', () => (connections -= 1)));
  });
  const run = async (command: string): Promise<void> => {
    const channel = await promisify(client.exec.bind(client))(command);
    channel.stderr.resume();
    const [exitCode] = (await once(channel.resume(), 'close')) as [unknown];
    if (exitCode !== 0) throw new Error(`${command} failed`);
  };
  try {
    client.connect({
      sock: socket.setNoDelay(true),
      username: 'root',
      authHandler: privateKeys.map((key) => ({ type: 'publickey', username: 'root', key })),
      keepaliveInterval: 5_000,
      keepaliveCountMax: 3,
      hostVerifier: (key: Buffer) => `SHA256:${createHash('sha256').update(key).digest('base64').replace(/=+$/, '')}` === fingerprint,
      algorithms: { serverHostKey: ['ssh-ed25519'] },
    });
    socket.resume();
    await once(client, 'ready');
    // The session of a daemon that lost power lingers, so its socket is replaced rather than waited for.
    const staged = `${socketPath}.new`;
    await run(`rm -f ${staged}`);
    await promisify(client.openssh_forwardInStreamLocal.bind(client))(staged);
    await run(`chown --reference=/run/regent/egress ${staged} && mv ${staged} ${socketPath}`);
  } catch (error) {
    socket.destroy();
    throw error;
  }
}
