/** IPv4 networks as nft and iproute2 need them. */
import { contains, formatAddress, type Network } from '../../../util/ipv4.ts';

export { contains, formatAddress, parseNetwork, type Network } from '../../../util/ipv4.ts';

/** Formats as `10.60.0.0/16`. A /32 has no prefix length, as in the output of iproute2 and nft. */
export function formatNetwork({ base, bits }: Network): string {
  return bits === 32 ? formatAddress(base) : `${formatAddress(base)}/${bits}`;
}

/** Sorts the networks and drops those contained in others, because nft rejects overlaps in an anonymous set. */
export function mergeNetworks(networks: readonly Network[]): readonly Network[] {
  const kept: Network[] = [];
  for (const network of networks.toSorted((one, other) => one.base - other.base || one.bits - other.bits)) {
    const last = kept.at(-1);
    if (last === undefined || !contains(last, network)) kept.push(network);
  }
  return kept;
}
