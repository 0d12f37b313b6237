/** Runs OpenSSH with a key and a certificate that exist only for this login. */
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { makeKeyPair } from '../../adapters/ssh/key-ring.ts';
import type { LoginGrant } from '../../adapters/ssh/operator-login.ts';
import { connectToSshd } from '../../adapters/ssh/reload.ts';
import { splice } from '../../api/splice.ts';
import { withTerminal } from '../../util/interactive.ts';
import { openSshTunnel } from '../../api/routes/access.ts';
import { findRunningContainer, type NamedContainer } from '../../domain/containers/find-container.ts';
import type { Cluster } from '../target.ts';

export interface Login {
  readonly user: string;
  readonly address: string;
  readonly authorize: (publicKey: string) => Promise<LoginGrant>;
  /** Connects to the container's sshd. Default: the container is on this machine, and OpenSSH connects to its address. */
  readonly openTunnel?: () => Promise<Duplex>;
}

/** With the CPU's AES instructions, this cipher is several times as fast as OpenSSH's first choice. */
const cipher = { Ciphers: '^aes256-gcm@openssh.com' };
/**
 * For a connection that never leaves this machine. The post-quantum key exchange protects recorded traffic, and takes most of a login's
 * time before OpenSSH 9.9.
 */
const localKeyExchange = { KexAlgorithms: '^curve25519-sha256' };

export const knownHostsOf = (hostCas: readonly string[]): string => hostCas.map((ca) => `@cert-authority * ${ca}\n`).join('');

/** Runs the command, or a shell if it is empty. Resolves to the exit status of `ssh`. */
export function logIn({ command, ...login }: Login & { readonly command: readonly string[] }): Promise<number> {
  // The daemon also logs in as root. A planned change waits only for the commands that have this variable.
  const marker = login.user === 'root' ? ['-o', 'SetEnv=REGENT_OPERATOR=1'] : [];
  return withLogin(login, 'ssh', [...marker, `${login.user}@${login.address}`, ...(command.length === 0 ? [] : ['--', ...command])]);
}

/** Connects standard input and output to the container's sshd, for use as a `ProxyCommand`. */
export async function relayStdio({ address, openTunnel }: Login): Promise<number> {
  const stream = openTunnel === undefined ? await connectToSshd(address) : await openTunnel();
  process.stdin.pipe(stream);
  // ssh reports a broken connection itself.
  await pipeline(stream, process.stdout, { end: false }).catch(() => undefined);
  process.stdin.destroy();
  return 0;
}

/** Runs the program for one connection, and resolves to its exit status. `out` receives its standard output. */
export async function withLogin(
  { address, authorize, openTunnel }: Login,
  program: 'ssh' | 'scp',
  args: readonly string[],
  out?: (text: string) => void,
): Promise<number> {
  const { privateKey, publicKey } = makeKeyPair('regent-cli');
  const { certificate, hostCas } = await authorize(publicKey);
  const relay = openTunnel === undefined ? null : await relayOnce(await openTunnel());
  const route = relay === null ? localKeyExchange : { HostName: '127.0.0.1', Port: (relay.address() as AddressInfo).port };
  return withTerminal(async (terminal) => {
    // Created with mode 0700.
    const folder = await mkdtemp(join(tmpdir(), 'regent-ssh-'));
    try {
      const key = join(folder, 'id');
      await writeFile(key, privateKey, { mode: 0o600 });
      await writeFile(`${key}-cert.pub`, `${certificate}\n`);
      await writeFile(join(folder, 'known_hosts'), knownHostsOf(hostCas));
      const options = Object.entries({
        ...route,
        ...cipher,
        CertificateFile: `"${key}-cert.pub"`,
        IdentitiesOnly: 'yes',
        IdentityAgent: 'none',
        UserKnownHostsFile: `"${join(folder, 'known_hosts')}"`,
        GlobalKnownHostsFile: '/dev/null',
        StrictHostKeyChecking: 'yes',
        UpdateHostKeys: 'no',
        HostKeyAlias: address,
        LogLevel: 'ERROR',
      }).flatMap(([option, value]) => ['-o', `${option}=${value}`]);
      return await terminal.run(program, ['-i', key, ...options, '-F', 'none', ...args], out);
    } finally {
      relay?.close();
      await rm(folder, { recursive: true, force: true });
    }
  });
}

/** Listens on a loopback port, and relays the first connection to the tunnel. SSH still authenticates both ends. */
async function relayOnce(tunnel: Duplex): Promise<Server> {
  tunnel.on('error', () => tunnel.destroy());
  const server = createServer({ noDelay: true }, (socket) => {
    server.close();
    if (tunnel.destroyed) socket.destroy();
    else splice(socket, tunnel);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server;
}

/**
 * Describes an SSH login to a container.
 * @throws {UsageError} if no running container has that hostname or task id
 */
export function loginTo(cluster: Cluster, container: string, containers: readonly NamedContainer[], user: 'regent' | 'root'): Login {
  const { taskId, address } = findRunningContainer(container, containers);
  return {
    user,
    address,
    authorize: (publicKey) => cluster.signSshKey(publicKey, user),
    ...(!cluster.hasContainerRoute && { openTunnel: () => cluster.api.tunnel(openSshTunnel, { container: taskId }) }),
  };
}
