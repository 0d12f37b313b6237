/**
 * Opens a host firewall that blocks the cluster's traffic on its bridge.
 *
 * Blocking is detected by trying connections, because the rules alone are not conclusive. Accept rules, limited to the bridge and the
 * control plane's ports, are inserted at the top of the blocking chains, and journaled so that `down` removes them. If that does not help,
 * the error names the chains.
 */
import { MachineError } from '../../domain/errors.ts';
import { command, tryCommand } from '../../util/process.ts';
import { etcdPort, isBridgeOpen } from './bridge-probe.ts';
import type { LocalCluster } from './description.ts';
import { admitBetweenAgents, admitToHost, isFirewalldRunning } from './firewalld.ts';
import type { Journal } from './journal.ts';

export interface Chain {
  readonly family: string;
  readonly table: string;
  readonly name: string;
  readonly hook: string;
}

type Expression = Readonly<Record<string, unknown>>;
interface Listed {
  readonly chain?: { family: string; table: string; name: string; hook?: string; policy?: string };
  readonly rule?: { family: string; table: string; chain: string; handle: number; comment?: string; expr: readonly Expression[] };
}

/** The name prefix of Regent's own tables. They are skipped, because they never drop a cluster's internal traffic. */
const ownTables = 'regent-';
/** The hooks that bridge traffic passes. Some cannot be opened, but their chains are still named in the error. */
const hooks = ['ingress', 'prerouting', 'input', 'forward', 'output'];
const families = ['ip', 'inet', 'bridge', 'netdev'];

/**
 * The base chains that can drop or reject packets: by policy, by a rule, or in a chain that they jump to.
 *
 * @param json the output of `nft -j list ruleset`
 */
export function closingChains(json: string): readonly Chain[] {
  const listed = (JSON.parse(json) as { nftables: readonly Listed[] }).nftables;
  const rules = listed.flatMap(({ rule }) => rule ?? []);
  const canDrop = (family: string, table: string, chain: string, seen: ReadonlySet<string>): boolean =>
    !seen.has(chain) &&
    rules
      .filter((rule) => rule.family === family && rule.table === table && rule.chain === chain)
      .flatMap(({ expr }) => expr)
      .some((expression) => {
        const next = (expression['jump'] ?? expression['goto']) as { target: string } | undefined;
        return (
          'drop' in expression ||
          'reject' in expression ||
          // This is how nft shows `iptables -j REJECT`.
          (expression['xt'] as { name?: string } | null | undefined)?.name === 'REJECT' ||
          (next !== undefined && canDrop(family, table, next.target, new Set([...seen, chain])))
        );
      });
  return listed
    .flatMap(({ chain }) => chain ?? [])
    .filter(({ family, table }) => families.includes(family) && !table.startsWith(ownTables))
    .filter(({ hook }) => hook !== undefined && hooks.includes(hook))
    .filter(({ family, table, name, policy }) => policy === 'drop' || canDrop(family, table, name, new Set()))
    .map(({ family, table, name, hook = '' }) => ({ family, table, name, hook }));
}

type ControlPlane = Pick<LocalCluster, 'mesosMaster' | 'masters' | 'zookeeper'>;

/** The host's ports that agents connect to. */
function controlPorts({ mesosMaster, masters, zookeeper }: ControlPlane): readonly number[] {
  return [etcdPort, ...[...(masters.length === 0 ? [mesosMaster] : masters), ...zookeeper].map((url) => Number(/:(\d+)$/.exec(url)?.[1]))];
}

/** The iptables arguments or nft rules that admit the cluster's traffic through a chain. Empty if the chain cannot be opened. */
export function openingRules(cluster: ControlPlane & Pick<LocalCluster, 'bridge' | 'hostAddress'>, chain: Chain): readonly Opening[] {
  const { bridge, hostAddress } = cluster;
  const ports = controlPorts(cluster);
  const isOfIptables = chain.family === 'ip' && chain.table === 'filter' && chain.name === chain.hook.toUpperCase();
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

/** Whether any policy or rule drops or rejects packets. @param saved the output of `iptables-legacy-save` */
export function closesLegacy(saved: string): boolean {
  return saved.split('\n').some((line) => /^:(INPUT|FORWARD|OUTPUT|PREROUTING) DROP |-j (DROP|REJECT)\b/.test(line));
}

interface CommentedRules {
  readonly family: string;
  readonly table: string;
  readonly chain: string;
  readonly comment: string;
}

/** Removes the rules that carry a cluster's comment, except the first `keep`. */
export async function removeNftRules({ family, table, chain, comment }: CommentedRules, keep = 0): Promise<void> {
  const { stdout, exitCode } = await tryCommand('nft', ['-j', '-a', 'list', 'chain', family, table, chain]);
  if (exitCode !== 0) return;
  const own = (JSON.parse(stdout) as { nftables: readonly Listed[] }).nftables.flatMap(({ rule }) =>
    rule?.comment === comment ? rule : [],
  );
  for (const { handle } of own.slice(keep)) await tryCommand('nft', ['delete', 'rule', family, table, chain, 'handle', String(handle)]);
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
