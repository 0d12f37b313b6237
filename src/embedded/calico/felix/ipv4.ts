/** IPv4 networks as nft and iproute2 need them. */
import { contains, formatAddress, type Network } from '../../../ipv4.ts';

export { contains, formatAddress, parseNetwork, type Network } from '../../../ipv4.ts';

/** `10.60.0.0/16`; a single address without its length, as iproute2 and nft show it. */
export function formatNetwork({ base, bits }: Network): string {
  return bits === 32 ? formatAddress(base) : `${formatAddress(base)}/${bits}`;
}

/** Sorted, without networks that lie in others: nft refuses overlaps in the sets written into a rule. */
export function mergeNetworks(networks: readonly Network[]): readonly Network[] {
  const kept: Network[] = [];
  for (const network of networks.toSorted((one, other) => one.base - other.base || one.bits - other.bits)) {
    const last = kept.at(-1);
    if (last === undefined || !contains(last, network)) kept.push(network);
  }
  return kept;
}
