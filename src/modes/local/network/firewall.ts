/**
 * Opens a host firewall that blocks the cluster's traffic on its bridge.
 *
 * Blocking is detected by trying connections, because the rules alone are not conclusive. Accept rules, limited to the bridge and the
 * control plane's ports, are inserted at the top of the blocking chains, and journaled so that `down` removes them. If that does not help,
 * the error names the chains.
 */
import { MachineError } from '../../../domain/errors.ts';
import { command, tryCommand } from '../../../util/process.ts';
import { etcdPort, isBridgeOpen } from './bridge-probe.ts';
import type { LocalCluster } from '../description.ts';
import { admitBetweenAgents, admitToHost, isFirewalldRunning } from '../host/firewalld.ts';
import type { Journal } from '../host/journal.ts';
import { closesLegacy, closingChains, isIptablesChain, ownTables, removeNftRules, type Chain } from '../../../adapters/nftables.ts';

type ControlPlane = Pick<LocalCluster, 'mesosMaster' | 'masters' | 'zookeeper'>;

/** The host's ports that agents connect to. */
function controlPorts({ mesosMaster, masters, zookeeper }: ControlPlane): readonly number[] {
  return [etcdPort, ...[...(masters.length === 0 ? [mesosMaster] : masters), ...zookeeper].map((url) => Number(/:(\d+)$/.exec(url)?.[1]))];
}

/** The iptables arguments or nft rules that admit the cluster's traffic through a chain. Empty if the chain cannot be opened. */
export function openingRules(cluster: ControlPlane & Pick<LocalCluster, 'bridge' | 'hostAddress'>, chain: Chain): readonly Opening[] {
  const { bridge, hostAddress } = cluster;
  const ports = controlPorts(cluster);
  const isOfIptables = isIptablesChain(chain);
  if (chain.family === 'bridge')
    return chain.hook === 'input' || chain.hook === 'forward' ? [{ by: 'nft', rule: ['meta', 'ibrname', quoted(bridge), 'accept'] }] : [];
  if (chain.hook === 'input')
    return isOfIptables
      ? [
          { by: 'iptables', rule: ['-i', bridge, '-m', 'conntrack', '--ctstate', 'RELATED,ESTABLISHED'] },
          { by: 'iptables', rule: ['-i', bridge, '-d', hostAddress, '-p', 'tcp', '-m', 'multiport', '--dports', ports.join(',')] },
        ]
      : [
          { by: 'nft', rule: ['iifname', quoted(bridge), 'ct', 'state', 'established,related', 'accept'] },
          { by: 'nft', rule: ['iifname', quoted(bridge), 'ip', 'daddr', hostAddress, 'tcp', 'dport', `{ ${ports.join(', ')} }`, 'accept'] },
        ];
  if (chain.hook === 'forward')
    return isOfIptables
      ? [{ by: 'iptables', rule: ['-i', bridge, '-o', bridge] }]
      : [{ by: 'nft', rule: ['iifname', quoted(bridge), 'oifname', quoted(bridge), 'accept'] }];
  if (chain.hook === 'output')
    return isOfIptables ? [{ by: 'iptables', rule: ['-o', bridge] }] : [{ by: 'nft', rule: ['oifname', quoted(bridge), 'accept'] }];
  return [];
}

export interface Opening {
  readonly by: 'iptables' | 'nft';
  readonly rule: readonly string[];
}

/**
 * Checks that agents can reach the host and each other, and opens the host's firewall if they cannot.
 *
 * @param mayListen whether the probe may bind a free control plane port. A restarting service may need its port at any moment
 *
 * @returns the chains that were opened
 *
 * @throws {MachineError} naming the blocking chains, if opening them did not help
 */
export async function ensureFirewallOpen(cluster: LocalCluster, journal: Journal, mayListen = true): Promise<readonly string[]> {
  if (await isBridgeOpen(cluster, mayListen)) return [];
  const { stdout, exitCode } = await tryCommand('nft', ['-j', 'list', 'ruleset']);
  const chains = exitCode === 0 ? closingChains(stdout) : [];
  const usesFirewalld = chains.some(isFirewallds) && (await isFirewalldRunning());
  const opened: string[] = [];
  const openAll = async (selected: readonly Chain[]): Promise<boolean> => {
    const count = opened.length;
    for (const chain of selected) {
      const isOpened =
        usesFirewalld && isFirewallds(chain) ? await openFirewalld(cluster, chain, journal) : await open(cluster, chain, journal);
      if (isOpened) opened.push(nameOf(chain));
    }
    return opened.length > count;
  };
  // Few hosts need the second step. It changes the bridge's zone in firewalld, so that the first step must be repeated.
  const isLastResort = (chain: Chain): boolean =>
    chain.hook === 'output' || (usesFirewalld && isFirewallds(chain) && chain.hook === 'forward');
  await openAll(chains.filter((chain) => !isLastResort(chain)));
  if (await isBridgeOpen(cluster, mayListen)) return opened;
  if ((await openAll(chains.filter(isLastResort))) && usesFirewalld) await admitToHost(cluster, controlPorts(cluster), journal);
  // This also gives links that were just created a second try.
  if (await isBridgeOpen(cluster, mayListen)) return opened;
  const legacy = closesLegacy((await tryCommand('iptables-legacy-save', [])).stdout);
  const named = [...chains.map(nameOf), ...(legacy ? ['the tables of iptables-legacy'] : [])];
  // No firewall is the cause. The service that fails because of it will report the problem.
  if (named.length === 0) return [];
  throw new MachineError(
    `a firewall on this machine drops the agents' traffic on the bridge ${cluster.bridge}, in one of: ${named.join('; ')}`,
    { next: `Allow the bridge there, for example with: ${remedy(cluster, chains, usesFirewalld)}. Then run the same command again.` },
  );
}

function remedy({ bridge, subnet }: LocalCluster, chains: readonly Chain[], usesFirewalld: boolean): string {
  const last = chains.findLast((chain) => chain.hook !== 'output' && !(usesFirewalld && isFirewallds(chain)));
  if (last !== undefined) return `nft insert rule ${last.family} ${last.table} ${last.name} iifname ${bridge} accept`;
  if (usesFirewalld) return `firewall-cmd --zone=trusted --add-source=${subnet}`;
  return [`INPUT -i`, `FORWARD -i`, `OUTPUT -o`].map((place) => `iptables-legacy -I ${place} ${bridge} -j ACCEPT`).join('; ');
}

const isFirewallds = ({ table }: Chain): boolean => table === 'firewalld';
const quoted = (text: string): string => `"${text}"`;
const nameOf = ({ family, table, name, hook }: Chain): string => `table ${family} ${table}, chain ${name} (${hook})`;
export const commentOf = (name: string): string => `regent ${name}`;
/** The nftables table of the cluster's own rules (packet-rules.ts). */
export const tableOf = (name: string): string => `${ownTables}${name}`;

/** Inserts accept rules into a chain. Resolves to false if the chain cannot be opened. */
async function open(cluster: LocalCluster, chain: Chain, journal: Journal): Promise<boolean> {
  const comment = commentOf(cluster.name);
  const openings = openingRules(cluster, chain);
  const own = { family: chain.family, table: chain.table, chain: chain.name, comment };
  for (const { by, rule } of openings) {
    if (by === 'iptables') {
      // The chain is in nftables, but `iptables` may be the legacy alternative.
      const args = [chain.name, ...rule, '-m', 'comment', '--comment', comment, '-j', 'ACCEPT'];
      if ((await tryCommand('iptables-nft', ['-w', '5', '-C', ...args])).exitCode === 0) continue;
      journal.note({ kind: 'rule', args });
      await command('iptables-nft', ['-w', '5', '-I', ...args]);
    } else {
      journal.note({ kind: 'nftRule', ...own });
      await command('nft', ['insert', 'rule', chain.family, chain.table, chain.name, ...rule, 'comment', quoted(comment)]);
    }
  }
  // Remove duplicates: the upkeep service repeats this call while an agent is unreachable.
  if (openings[0]?.by === 'nft') await removeNftRules(own, openings.length);
  return openings.length > 0;
}

async function openFirewalld(cluster: LocalCluster, { hook }: Chain, journal: Journal): Promise<boolean> {
  if (hook === 'input') await admitToHost(cluster, controlPorts(cluster), journal);
  if (hook === 'forward') await admitBetweenAgents(cluster, journal);
  return hook === 'input' || hook === 'forward';
}
