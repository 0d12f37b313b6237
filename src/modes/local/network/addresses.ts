/** The IPv4 networks of a local cluster and of its host. */
import type { OwnNetwork } from '../../../domain/egress/own-networks.ts';
import { UsageError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { formatAddress, parseNetwork, type Network as Net } from '../../../util/ipv4.ts';
import { tryCommand } from '../../../util/process.ts';
import type { LocalCluster } from '../description.ts';

/** A network in use. `by` describes its user, and completes an error message after "which is". */
export interface TakenNet extends Net {
  readonly by: string;
}

export function parseNet(cidr: string): Net {
  const network = parseNetwork(cidr);
  if (network === null) throw new UsageError(`"${cidr}" is not an IPv4 network`);
  return network;
}

export function formatNet({ base, bits }: Net): string {
  return `${formatAddress(base)}/${bits}`;
}

export const ownNetworks = ({ name, pool, subnet }: Pick<LocalCluster, 'name' | 'pool' | 'subnet'>): readonly OwnNetwork[] => [
  { name: 'pool', cidr: pool, remedy: `Run ${hint('down', name)}, then ${hint('up --pool CIDR', name)} with an unused network.` },
  { name: 'bridge', cidr: subnet, remedy: `Run ${hint('down', name)}, then ${hint('up', name)}, which moves the bridge.` },
];

/** Reads the destinations in all routing tables. A VPN often has a table of its own, which `/proc/net/route` omits. */
export async function routedNetworks(): Promise<readonly Net[]> {
  const { stdout } = await tryCommand('ip', ['-4', 'route', 'show', 'table', 'all', 'type', 'unicast']);
  return (stdout.match(/^\S+/gm) ?? []).flatMap((destination) => parseNetwork(destination) ?? []).filter(({ bits }) => bits >= 8);
}

/** Parses `/proc/net/route`. Omits default routes, including the two /1 routes into which a VPN splits them. */
export function parseRoutes(text: string): readonly (Net & { readonly link: string })[] {
  return text
    .split('\n')
    .slice(1)
    .map((line) => line.split(/\s+/))
    .filter((columns) => columns.length > 7)
    .map((columns) => ({ link: columns[0] ?? '', base: littleEndian(columns[1] ?? '0'), bits: bitCount(littleEndian(columns[7] ?? '0')) }))
    .filter(({ bits }) => bits > 1);
}

function littleEndian(hexadecimal: string): number {
  return Buffer.from(hexadecimal.padStart(8, '0'), 'hex').readUInt32LE(0);
}

function bitCount(value: number): number {
  return value.toString(2).replaceAll('0', '').length;
}
