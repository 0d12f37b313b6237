/** Classes of IPv4 and IPv6 addresses, for egress decisions. */
import ipaddr from 'ipaddr.js';

type Address = ipaddr.IPv4 | ipaddr.IPv6;

/** Blocked under every setting: loopback, link-local, multicast, reserved, tunnels that embed an IPv4 address, cloud metadata services. */
export const blockedNetworks = [
  ['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '192.0.0.0/24', '224.0.0.0/3', '100.100.100.200', '168.63.129.16'],
  ['::/8', 'fe80::/10', 'ff00::/8', '2001::/32', '2002::/16', 'fd00:ec2::/32', 'fd20:ce::254'],
].flat();

export const privateNetworks = ['10.0.0.0/8', '100.64.0.0/10', '172.16.0.0/12', '192.168.0.0/16', 'fc00::/7', 'fec0::/10'];

const nat64 = ipaddr.IPv6.parseCIDR('64:ff9b::/96');

/** Converts an IPv4-mapped or NAT64 address to the IPv4 address that it represents, so that the IPv4 rules apply to it. */
function effectiveAddress(text: string): Address {
  const address = ipaddr.process(text);
  return address.kind() === 'ipv6' && address.match(nat64) ? ipaddr.fromByteArray(address.toByteArray().slice(12)) : address;
}

/** Accepts only strict notation: four decimal parts for IPv4, and no zone for IPv6. */
export function isAddress(text: string): boolean {
  return ipaddr.IPv4.isValidFourPartDecimal(text) || (/^[\da-f:]+$/.test(text) && ipaddr.IPv6.isValid(text));
}

export function isCidr(text: string): boolean {
  return isAddress(text.replace(/\/(0|[1-9]\d*)$/, '')) && ipaddr.isValidCIDR(text);
}

/**
 * Whether an address is in any of the networks.
 * @param networks addresses, or networks in CIDR notation
 */
export function isInAny(text: string, networks: readonly string[]): boolean {
  const address = effectiveAddress(text);
  return networks.some((network) => {
    const [base, bits] = network.includes('/') ? ipaddr.parseCIDR(network) : [effectiveAddress(network), undefined];
    return base.kind() === address.kind() && address.match(base, bits ?? base.toByteArray().length * 8);
  });
}

export const isAlwaysBlocked = (address: string): boolean => isInAny(address, blockedNetworks);

export const isPrivate = (address: string): boolean => isInAny(address, privateNetworks);
