/** Chooses an IPv4 network that nothing else uses. */
import { UsageError } from '../../domain/errors.ts';
import { formatAddress, overlaps, parseNetwork, type Network as Net } from '../../util/ipv4.ts';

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

/**
 * The first free network with prefix length `bits`, searching from `10.<first>.0.0` upwards and then in the other private ranges (RFC 1918,
 * RFC 6598). `null` if all candidates overlap `taken`.
 */
export function chooseNet(taken: readonly Net[], first: number, bits: number): Net | null {
  const starts = [...range(10, first, 254), ...range(172, 16, 31), ...range(192, 168, 168), ...range(100, 64, 127)];
  return starts.map((base) => ({ base, bits })).find((net) => !taken.some((other) => overlaps(other, net))) ?? null;
}

function range(first: number, from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, k) => first * 2 ** 24 + (from + k) * 2 ** 16);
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
