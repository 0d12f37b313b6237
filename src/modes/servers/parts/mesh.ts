/** A WireGuard tunnel between each pair of hosts. It carries all cluster traffic, including that of the containers. */
import { createHash, createPrivateKey, createPublicKey, generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import { isHostUp } from '../../../adapters/host-probe.ts';
import type { Deployment, Host } from '../deployment.ts';
import type { Part, PartContext } from '../part.ts';
import { unitName } from '../paths.ts';
import { commandLine, serviceFile } from '../unit-file.ts';
import { highPriority, script, secretOf } from './support.ts';
import { succeeds } from '../../../util/attempt.ts';

/** IPv4, UDP and WireGuard headers. */
const overheadBytes = 20 + 8 + 32;
const discardPort = 9;

/** The WireGuard device's name. The cluster's name is hashed, because Linux allows only 15 characters. */
export const meshDevice = (cluster: string): string => `regent-wg${createHash('sha256').update(cluster).digest('hex').slice(0, 6)}`;

export const meshMtu = ({ hosts }: Pick<Deployment, 'hosts'>): number => Math.min(...hosts.map(({ mtu }) => mtu)) - overheadBytes;

/** A site's own Calico routes its pool itself. */
export const routesPool = ({ calico }: Pick<Deployment, 'calico'>): boolean => calico.kind !== 'external';

const secretName = ({ index }: Host): string => `mesh/${index}`;
const createKey = (): string => generateKeyPairSync('x25519').privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();

const publicHalf = (pem: string): string => createPublicKey(pem).export({ type: 'spki', format: 'pem' }).toString();

function wireguardConfig({ deployment, host, secrets }: PartContext): string {
  const keyOf = (owner: Host, half: 'd' | 'x'): string => {
    const key = (half === 'd' ? createPrivateKey : createPublicKey)(secretOf(secrets, secretName(owner)));
    return Buffer.from(key.export({ format: 'jwk' })[half] ?? '', 'base64url').toString('base64');
  };
  const peers = deployment.hosts.filter(({ index }) => index !== host.index);
  return [
    '[Interface]',
    `PrivateKey = ${keyOf(host, 'd')}`,
    `ListenPort = ${deployment.ports.mesh}`,
    ...peers.flatMap((peer) => [
      '[Peer]',
      `PublicKey = ${keyOf(peer, 'x')}`,
      `Endpoint = ${peer.address}:${deployment.ports.mesh}`,
      `AllowedIPs = ${peer.meshAddress}/32${routesPool(deployment) ? `, ${peer.pool}` : ''}`,
      // This also makes a host that has booted start its handshakes at once.
      'PersistentKeepalive = 25',
    ]),
    '',
  ].join('\n');
}

/** A refused connection also shows that packets pass both ways. */
const isReachable = ({ meshAddress }: Host): Promise<boolean> => isHostUp(meshAddress, discardPort, 2_000);

export const mesh: Part = {
  name: 'mesh',
  runsOn: () => true,
  needs: ({ deployment, host }) => ({
    packages: [
      { name: 'wireguard-tools', provides: 'wg' },
      { name: 'iproute2', provides: 'ip' },
      ...(host.hasKernelWireguard ? [] : [{ name: 'wireguard-go', provides: 'wireguard-go' }]),
    ],
    ports: [{ port: deployment.ports.mesh, protocol: 'udp' }],
    prerequisites: host.hasKernelWireguard
      ? []
      : [{ anyOf: ['/dev/net/tun'], message: 'the kernel has neither WireGuard nor TUN devices', fix: "Boot Debian's standard kernel." }],
  }),
  createSecrets: ({ hosts }) => Object.fromEntries(hosts.map((host) => [secretName(host), createKey()])),
  workerSecrets: (host, secrets) =>
    Object.fromEntries(
      Object.entries(secrets)
        .filter(([name]) => name.startsWith('mesh/'))
        .map(([name, pem]) => [name, name === secretName(host) ? pem : publicHalf(pem)]),
    ),

  resources(context) {
    const { deployment, host, paths } = context;
    const device = meshDevice(deployment.name);
    const config = join(paths.config, 'mesh.conf');
    const link = join(paths.config, 'mesh.env');
    const configure = script(paths, 'configure-mesh', device, config);
    const text = serviceFile({
      description: `WireGuard mesh of ${deployment.name}`,
      after: ['network-online.target', unitName(deployment.name, 'firewall')],
      program: host.hasKernelWireguard
        ? { command: ['ip', 'link', 'add', device, 'type', 'wireguard'] }
        : { command: ['wireguard-go', '--foreground', device] },
      service: {
        ...(host.hasKernelWireguard ? { Type: 'oneshot', RemainAfterExit: 'yes', Restart: 'on-failure' } : highPriority),
        EnvironmentFile: link,
        ExecStartPost: commandLine(configure),
        ExecReload: commandLine(configure),
        ExecStopPost: `-ip link delete ${device}`,
        RestartSec: '200ms',
      },
    });
    const pool = routesPool(deployment) ? deployment.pool : '';
    return {
      files: [
        { path: config, content: wireguardConfig(context) },
        { path: link, content: `ADDRESS=${host.meshAddress}\nMTU=${meshMtu(deployment)}\nPOOL=${pool}\n` },
      ],
      units: [{ name: unitName(deployment.name, 'mesh'), text, reloadOn: [config, link] }],
    };
  },

  /** No process exits when a kernel device is deleted, so the unit would stay active without it. */
  async prepare({ deployment: { name }, run }) {
    if (!(await succeeds(run('ip', ['link', 'show', meshDevice(name)]))))
      await succeeds(run('systemctl', ['try-restart', unitName(name, 'mesh')]));
  },

  async health({ deployment: { name, hosts, ports } }) {
    const reached = await Promise.all(hosts.map(isReachable));
    const missing = hosts.filter((_, k) => reached[k] !== true).map((host) => host.name);
    if (missing.length === 0) return null;
    const advice = `firewalls must allow UDP port ${ports.mesh} and all traffic on ${meshDevice(name)}`;
    return `cannot reach ${missing.join(', ')} through WireGuard; ${advice}`;
  },
};
