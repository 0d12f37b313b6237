/** Chooses an IPv4 network that nothing else uses. */
import { UsageError } from '../domain/errors.ts';
import { formatAddress, overlaps, parseNetwork, type Network as Net } from '../ipv4.ts';

export { formatAddress, overlaps };

/** A network in use, and its user, in words that fit after "which is". */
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
 * The first private network of `bits` that overlaps nothing taken, from `10.<first>.0.0` upwards; where all of 10.0.0.0/8 is taken, from
 * the other ranges that no public address is in (RFC 1918, RFC 6598).
 */
export function chooseNet(taken: readonly Net[], first: number, bits: number): Net | null {
  const starts = [...range(10, first, 254), ...range(172, 16, 31), ...range(192, 168, 168), ...range(100, 64, 127)];
  return starts.map((base) => ({ base, bits })).find((net) => !taken.some((other) => overlaps(other, net))) ?? null;
}

function range(first: number, from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, k) => first * 2 ** 24 + (from + k) * 2 ** 16);
}

/** The routes of `/proc/net/route`, without those that stand for "everything else" (a VPN splits the default route in two). */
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
