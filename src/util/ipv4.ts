/**
 * IPv4 addresses and networks, for every layer. Only four decimal parts are accepted: programs disagree about octal, hexadecimal and short
 * forms.
 */
import ipaddr from 'ipaddr.js';

export interface Network {
  /** The first address, as an unsigned number. */
  readonly base: number;
  /** The prefix length, 0 to 32. */
  readonly bits: number;
}

export function isIpv4(text: string): boolean {
  return ipaddr.IPv4.isValidFourPartDecimal(text);
}

/** An address as an unsigned number; `NaN` if the text is not an IPv4 address. */
export function toNumber(address: string): number {
  return isIpv4(address) ? ipaddr.IPv4.parse(address).octets.reduce((sum, octet) => sum * 256 + octet) : NaN;
}

export function formatAddress(address: number): string {
  return [24, 16, 8, 0].map((shift) => Math.floor(address / 2 ** shift) % 256).join('.');
}

const sizeOf = (bits: number): number => 2 ** (32 - bits);

/** Parses `10.60.0.0/16` or a bare address, and clears the host bits; `null` for anything else, including IPv6. */
export function parseNetwork(text: string): Network | null {
  const [, address = '', length = '32'] = /^([^/]+)(?:\/(\d{1,2}))?$/.exec(text) ?? [];
  const [value, bits] = [toNumber(address), Number(length)];
  return Number.isNaN(value) || bits > 32 ? null : { base: value - (value % sizeOf(bits)), bits };
}

export function contains(outer: Network, inner: Network): boolean {
  return outer.bits <= inner.bits && inner.base >= outer.base && inner.base < outer.base + sizeOf(outer.bits);
}

export function overlaps(one: Network, other: Network): boolean {
  return contains(one, other) || contains(other, one);
}

/** False if either text is not IPv4. */
export function isWithin(address: string, cidr: string): boolean {
  const network = parseNetwork(cidr);
  return network !== null && contains(network, { base: toNumber(address), bits: 32 });
}
