/** Chooses a cluster's own networks. They hide the site's servers at the same addresses from the containers. */
import { contains, overlaps, parseNetwork, toNumber, type Network } from '../../util/ipv4.ts';

/** An address or a network that an entry of `egress` names or resolves to. */
export interface ListedNetwork extends Network {
  readonly label: string;
}

export interface OwnNetwork {
  /** The setting's name, if it has one. */
  readonly name: string;
  readonly cidr: string;
  /** How the operator moves it. */
  readonly remedy: string;
}

/** Docker takes this network when it is installed. */
const dockerBridge = { base: toNumber('172.17.0.0'), bits: 16 };

const range = (first: number, from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, k) => first * 2 ** 24 + (from + k) * 2 ** 16);

/**
 * The first free network with prefix length `bits`, searching from `10.<first>.0.0` upwards and then in the other private ranges (RFC 1918,
 * RFC 6598). `null` if all candidates overlap `taken`.
 *
 * @param avoided each is spared if that leaves a candidate, the smallest first
 */
export function chooseNet(taken: readonly Network[], first: number, bits: number, avoided: readonly Network[] = []): Network | null {
  const starts = [...range(10, first, 254), ...range(172, 16, 31), ...range(192, 168, 168), ...range(100, 64, 127)];
  let candidates = starts.map((base) => ({ base, bits })).filter((net) => !taken.some((other) => overlaps(other, net)));
  for (const other of [dockerBridge, ...avoided].toSorted((a, b) => b.bits - a.bits)) {
    const rest = candidates.filter((net) => !overlaps(other, net));
    if (rest.length > 0) candidates = rest;
  }
  return candidates[0] ?? null;
}

/** Warns of each destination that lies inside one of the cluster's networks. A wider one may have no server there. */
export function hiddenDestinationWarnings(listed: readonly ListedNetwork[], own: readonly OwnNetwork[]): readonly string[] {
  return own.flatMap(({ name, cidr, remedy }) => {
    const network = parseNetwork(cidr);
    const hidden = new Set(listed.flatMap((each) => (network !== null && contains(network, each) ? each.label : [])));
    return hidden.size === 0 ? [] : `egress: the cluster's ${name} ${cidr} hides ${[...hidden].join(', ')} from notebooks. ${remedy}`;
  });
}
