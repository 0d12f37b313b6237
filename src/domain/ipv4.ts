/** IPv4 addresses and networks. Only four decimal parts are accepted: programs disagree about octal, hexadecimal and short forms. */
import ipaddr from 'ipaddr.js';

export function isIpv4(text: string): boolean {
  return ipaddr.IPv4.isValidFourPartDecimal(text);
}

/** Whether the text is a network of 64 addresses or more, without host bits, in a range that hosts may use. */
export function isPool(text: string): boolean {
  const [, address = '', bits] = /^([\d.]+)\/([1-9]\d?)$/.exec(text) ?? [];
  if (!isIpv4(address) || Number(bits) < 8 || Number(bits) > 26) return false;
  const network = ipaddr.IPv4.networkAddressFromCIDR(text);
  // "This network", loopback, and multicast with the reserved range above it (RFC 6890).
  const unusable = ['0.0.0.0/8', '127.0.0.0/8', '224.0.0.0/3'];
  return network.toString() === address && !unusable.some((range) => network.match(ipaddr.IPv4.parseCIDR(range)));
}
