/** Chooses a deployment's pool and mesh network, which cannot change later. */
import { chooseNet, type OwnNetwork } from '../../../domain/egress/own-networks.ts';
import { formatAddress, overlaps, parseNetwork, type Network } from '../../../util/ipv4.ts';
import type { Deployment } from '../deployment.ts';

type Networks = Pick<Deployment, 'pool' | 'meshNetwork'>;

const parseAll = (texts: readonly string[]): readonly Network[] => texts.flatMap((text) => parseNetwork(text) ?? []);

/**
 * A network that the file does not name stays as it is deployed. For a new cluster it is the default, unless that overlaps a destination.
 *
 * @param file the networks of the cluster file or their defaults, and the values that it names
 * @param used the hosts' own networks
 */
export function chooseNetworks(
  file: Networks & { readonly values: object },
  deployed: Networks | undefined,
  listed: readonly Network[],
  used: readonly string[],
): Networks {
  const choose = (preferred: string, other: string): string => {
    const network = parseNetwork(preferred);
    if (network === null || !listed.some((each) => overlaps(each, network))) return preferred;
    const free = chooseNet(parseAll([other, ...used]), Number(preferred.split('.')[1]), network.bits, listed);
    return free === null ? preferred : `${formatAddress(free.base)}/${free.bits}`;
  };
  const pool = 'pool' in file.values ? file.pool : (deployed?.pool ?? choose(file.pool, file.meshNetwork));
  const meshNetwork = 'mesh-network' in file.values ? file.meshNetwork : (deployed?.meshNetwork ?? choose(file.meshNetwork, pool));
  return { pool, meshNetwork };
}

/** Omits the pool of a site's own Calico, which Regent cannot move. */
export const ownNetworks = ({ pool, meshNetwork, calico }: Networks & Pick<Deployment, 'calico'>): readonly OwnNetwork[] =>
  Object.entries({ ...(calico.kind !== 'external' && { pool }), 'mesh-network': meshNetwork }).map(([name, cidr]) => ({
    name,
    cidr,
    remedy: `Set ${name} to an unused network. Once deployed, that needs a backup, \`./regent undeploy FILE --purge\` and a restore.`,
  }));
