/** What the preflight learns about a host from scripts/survey.sh. */
import type { Secrets } from './deployment.ts';
import type { Port } from './part.ts';
import { parseRecord, type HostRecord } from './record.ts';
import { attempt } from '../../util/attempt.ts';

export interface Facts {
  readonly os: string;
  readonly release: string;
  readonly architecture: string;
  /** As `uname -r` prints it. */
  readonly kernel: string;
  readonly hostname: string;
  /** Identifies the machine, so that two SSH destinations of the same server can be detected. */
  readonly machine: string;
  /** The host's own end of the SSH connection. */
  readonly sshAddress: string;
  /** The SSH client and the name servers, which must stay reachable. */
  readonly peers: readonly string[];
  /** The interface of the default route. */
  readonly defaultDevice: string | undefined;
  readonly hasSystemd: boolean;
  readonly hasKernelWireguard: boolean;
  readonly addresses: readonly { readonly address: string; readonly prefixLength: number; readonly device: string; readonly mtu: number }[];
  readonly ipv6Addresses: readonly string[];
  readonly routes: readonly string[];
  readonly listeners: readonly (Port & { readonly program: string })[];
  readonly freeMib: { readonly install: number; readonly data: number; readonly store: number };
  /** Whether installation and data share a file system. */
  readonly hasOneDisk: boolean;
  /** Whether a disk is mounted for the storage replica. */
  readonly hasStoreDisk: boolean;
  /** Lower and upper bounds on how far the host's clock is ahead of the workstation's. */
  readonly clockAheadMs: { readonly least: number; readonly most: number };
  /** Folders below the installation, such as `versions/ID`. */
  readonly artifacts: readonly string[];
  /** Engine folders whose packages are installed. */
  readonly engines: readonly string[];
  /** The Debian packages that deploys have added. */
  readonly addedPackages: readonly string[];
  readonly hasUnfinishedPackages: boolean;
  /** Whether any file or unit of a part may exist. */
  readonly isInstalled: boolean;
  /** The clusters of other names that are installed on the host. */
  readonly otherClusters: readonly string[];
  readonly record: HostRecord | null;
  readonly secrets: Secrets;
}

interface Link {
  readonly ifname: string;
  readonly mtu: number;
  readonly addr_info?: readonly { readonly local: string; readonly prefixlen: number }[];
}

export const fromBase64 = (text: string): string => Buffer.from(text, 'base64').toString();

/** Ignores other lines, such as the output of a login script. `recordName` names the record in an error. */
export function parseFacts(output: string, recordName: string): Omit<Facts, 'clockAheadMs'> {
  const lines = output.split('\n');
  const all = (key: string): string[] => lines.filter((line) => line.startsWith(`${key} `)).map((line) => line.slice(key.length).trim());
  const one = (key: string): string => all(key).at(-1) ?? '';
  const routes = JSON.parse(one('routes') || '[]') as readonly { readonly dst: string; readonly dev?: string }[];
  const diskOf = (name: string): readonly string[] => one(`${name}-disk`).split(/\s+/);
  const [install, data, store] = [diskOf('install'), diskOf('data'), diskOf('store')];
  return {
    os: one('os'),
    release: one('release'),
    architecture: one('architecture'),
    kernel: one('kernel'),
    hostname: one('hostname'),
    machine: one('machine'),
    sshAddress: one('connection').split(' ')[2] ?? '',
    peers: [...one('connection').split(' ', 1), ...all('nameserver')],
    defaultDevice: routes.find(({ dst }) => dst === 'default')?.dev,
    hasSystemd: one('systemd') === 'yes',
    hasKernelWireguard: one('wireguard') === 'yes',
    addresses: parseAddresses(one('links')),
    ipv6Addresses: parseAddresses(one('ipv6-links')).map(({ address }) => address),
    routes: routes.map(({ dst }) => dst),
    listeners: all('listener').map(parseListener),
    freeMib: { install: Number(install[0]), data: Number(data[0]), store: Number(store[0]) },
    hasOneDisk: install[1] === data[1],
    hasStoreDisk: store[1] !== data[1],
    artifacts: all('artifact'),
    engines: all('engine'),
    addedPackages: [...new Set(all('package'))],
    hasUnfinishedPackages: one('installing') === 'yes',
    isInstalled: one('installed') === 'yes',
    otherClusters: all('other-cluster'),
    record: all('record').length === 0 ? null : parseRecord(fromBase64(one('record')), recordName),
    secrets: parseSecrets(fromBase64(one('secrets'))),
  };
}

function parseAddresses(links: string): Facts['addresses'] {
  return (JSON.parse(links || '[]') as readonly Link[]).flatMap(({ ifname, mtu, addr_info = [] }) =>
    addr_info.map(({ local, prefixlen }) => ({ address: local, prefixLength: prefixlen, device: ifname, mtu })),
  );
}

function parseListener(line: string): Facts['listeners'][number] {
  const [protocol, , , , local = ''] = line.split(/\s+/);
  const [, address = '*', port] = /^(?:\[::ffff:|\[)?(.*?)\]?(?:%.*)?:(\d+)$/.exec(local) ?? [];
  return {
    protocol: protocol === 'udp' ? 'udp' : 'tcp',
    port: Number(port),
    program: /"([^"]+)"/.exec(line)?.[1] ?? 'the kernel',
    ...(!['*', '0.0.0.0', '::'].includes(address) && { address }),
  };
}

/** A damaged copy counts as empty, and is repaired from the other control hosts. */
const parseSecrets = (text: string): Secrets => ({ ...attempt(() => JSON.parse(text) as Secrets) });
