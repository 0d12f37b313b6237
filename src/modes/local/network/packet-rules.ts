/**
 * Each local cluster has one nftables table on the host, which admits only its bridge and root to its networks. Without it, the host would
 * expose the cluster's services, such as the storage's keepers, which have no password, on every link and to every account.
 *
 * A packet from the host to a container crosses the bridge twice if the container's address was borrowed from another agent's block,
 * because that agent forwards it.
 *
 * Calico's policy decides what containers may reach (control-plane.ts). These rules are a second line of defence: only replies, and the
 * connections that the egress router has marked, leave the containers' network over the bridge.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryRead } from '../../../util/files.ts';
import { command, tryCommand } from '../../../util/process.ts';
import type { LocalCluster } from '../description.ts';
import { commentOf, tableOf } from './firewall.ts';
import type { Journal } from '../host/journal.ts';
import { isMarked } from '../../../adapters/egress/router/site.ts';

type Guarded = Pick<LocalCluster, 'name' | 'bridge' | 'hostAddress' | 'subnet' | 'pool' | 'agents'>;

/** The host's table, in nft syntax. Its output chain admits only root, as which the cluster's programs on the host run. */
export function packetRules({ name, bridge, hostAddress, subnet, pool, agents }: Guarded): string {
  const own = `{ ${subnet}, ${pool} }`;
  const mark = `comment "${commentOf(name)}"`;
  return `table ip ${tableOf(name)} {
  chain arriving {
    type filter hook prerouting priority mangle; policy accept;
    ct state established,related accept
    iifname "lo" accept
    iifname "${bridge}" ip saddr { ${agents.map(({ address }) => address).join(', ')} } accept
    iifname "${bridge}" ip saddr ${pool} ip daddr ${pool} accept
    iifname "${bridge}" ip saddr ${pool} ip daddr != ${own} ${isMarked} accept
    iifname "${bridge}" ip saddr ${hostAddress} ip daddr ${pool} accept
    iifname "${bridge}" drop ${mark}
    ip saddr ${own} drop ${mark}
    ip daddr ${own} drop ${mark}
  }
  chain leaving {
    type filter hook output priority filter; policy accept;
    ct state established,related accept
    ip daddr ${own} meta skuid != 0 reject ${mark}
  }
}
`;
}

/** Returns an agent's nft rules. They reject a connection that egress does not allow, which Calico would drop silently. */
export function agentRules({ name, subnet, pool }: Guarded): string {
  const table = `table ip ${tableOf(name)}`;
  const outward = `ip saddr ${pool} ip daddr != { ${subnet}, ${pool} } ct state new`;
  return `add ${table}
delete ${table}
${table} {
  chain forward {
    type filter hook forward priority mangle; policy accept;
    ${isMarked} accept
    ${outward} meta l4proto tcp reject with tcp reset
    ${outward} reject
  }
}
`;
}

/** Replaces the cluster's table in one transaction. */
export async function installPacketRules(cluster: LocalCluster, journal: Journal): Promise<void> {
  const table = tableOf(cluster.name);
  journal.note({ kind: 'nftTable', family: 'ip', name: table });
  await command('nft', ['-f', '-'], { input: `add table ip ${table}\ndelete table ip ${table}\n${packetRules(cluster)}` });
  writeFileSync(listingOf(cluster), await listed(cluster));
}

/** Describes the cluster's table if it was changed or removed; otherwise empty. Changes nothing. */
export async function missingPacketRules(cluster: LocalCluster): Promise<readonly string[]> {
  return (await listed(cluster)) === tryRead(listingOf(cluster)) ? [] : [`the table ${tableOf(cluster.name)} of packet rules`];
}

/**
 * The file with nft's listing of the freshly installed rules. Later listings are compared with it, as each nft version has its own format.
 */
const listingOf = (cluster: LocalCluster): string => join(cluster.runDir, 'packet-rules');

const listed = async (cluster: LocalCluster): Promise<string> =>
  (await tryCommand('nft', ['list', 'table', 'ip', tableOf(cluster.name)])).stdout;
