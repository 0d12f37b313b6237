/**
 * Compiles all Calico policy for one agent into one nftables table, which is replaced atomically.
 *
 * Spoofed sources are dropped before connection tracking. A forwarded packet passes the source workload's chain and then, in a separate
 * base chain, the destination's. A packet to the agent passes only the source's chain. As with Calico's Felix, the agent can always reach
 * its own workloads. Established connections are accepted, so a policy change affects only new connections.
 */
import { compileRule, oneOf, type Verdicts } from './compile-rule.ts';
import { formatNetwork, mergeNetworks } from './ipv4.ts';
import type { Direction, Endpoint, Policy, Rule, Snapshot, Tier } from './model.ts';
import { createRuleSets, declareSet, shortHash, type RuleSets } from './rule-sets.ts';

/** Calico's Felix uses the same name in nftables mode, so whichever implementation starts takes over the table. */
export const tableName = 'calico';

export interface RulesetOptions {
  readonly interfacePrefixes: readonly string[];
  /** Verdict for packets from a workload to its own agent, after the workload's policy has allowed them. */
  readonly endpointToHost: 'accept' | 'drop';
  readonly verdicts: Verdicts;
  readonly dropInvalid: boolean;
}

interface Chain {
  readonly name: string;
  readonly lines: readonly string[];
}

const render = ({ name, lines }: Chain): string => [`chain ${name} {`, ...lines.map((line) => `  ${line}`), '}'].join('\n  ');

/** An nft comment cannot contain quotes or exceed 128 bytes. */
const comment = (text: string): string => `comment "${text.replaceAll(/[^\w ./:-]/g, '?').slice(0, 100)}"`;

/** Sanitizes and shortens a name for use in a chain name. */
const sanitize = (name: string): string => name.replaceAll(/[^\w.-]/g, '-').slice(0, 60);

const byOrder = (one: Tier | Policy, other: Tier | Policy): number =>
  one.order === other.order ? (one.name < other.name ? -1 : 1) : one.order - other.order;

/** Returns the tier's policies that apply to one direction of an endpoint, in evaluation order. */
function policiesOf(endpoint: Endpoint, tier: Tier, direction: Direction, policies: readonly Policy[]): readonly Policy[] {
  return policies
    .filter((policy) => policy.tier === tier.name && policy.types.includes(direction) && policy.selects(endpoint.labels))
    .toSorted(byOrder);
}

/** Returns this node's endpoints. If several claim one interface, the lowest id wins, so that the owner does not flap. */
export function activeEndpoints(endpoints: readonly Endpoint[], node: string): readonly Endpoint[] {
  const byInterface = new Map<string, Endpoint>();
  for (const endpoint of endpoints.filter((candidate) => candidate.node === node).toSorted((one, other) => (one.id < other.id ? -1 : 1))) {
    if (!byInterface.has(endpoint.interfaceName)) byInterface.set(endpoint.interfaceName, endpoint);
  }
  return [...byInterface.values()];
}

function ruleLines(rules: readonly Rule[], owner: string, sets: RuleSets, verdicts: Verdicts): readonly string[] {
  return rules.flatMap((rule) => compileRule(rule, sets, verdicts)).map((line) => `${line} ${comment(owner)}`);
}

/** Chains that several endpoints share, each written once. */
function sharedChains(snapshot: Snapshot, sets: RuleSets, verdicts: Verdicts) {
  const chains = new Map<string, Chain>();
  const share = (name: string, lines: () => readonly string[]): string => {
    if (!chains.has(name)) chains.set(name, { name, lines: lines() });
    return name;
  };
  return {
    all: (): readonly Chain[] => [...chains.values()].toSorted((one, other) => (one.name < other.name ? -1 : 1)),
    /** Policies are inlined in the tier's chain, so that the `return` of a Pass rule skips all of them. */
    tier(tier: Tier, direction: Direction, policies: readonly Policy[]): string {
      const id = shortHash(JSON.stringify([tier.name, ...policies.map(({ kind, name }) => [kind, name])]));
      return share(`tier-${sanitize(tier.name)}-${direction}-${id}`, () => [
        ...policies.flatMap((policy) => ruleLines(policy[direction], `${policy.kind} ${policy.name} ${direction}`, sets, verdicts)),
        ...(tier.defaultAction === 'deny' ? [`${verdicts.deny} ${comment(`end of tier ${tier.name}`)}`] : []),
      ]);
    },
    profile(name: string, direction: Direction): string | null {
      const profile = snapshot.profiles.get(name);
      if (profile === undefined) return null;
      return share(`profile-${sanitize(name)}-${direction}-${shortHash(name)}`, () =>
        ruleLines(profile[direction], `Profile ${name} ${direction}`, sets, verdicts),
      );
    },
  };
}

/** Deterministic: the same snapshot gives the same text. */
export function compileRuleset(snapshot: Snapshot, node: string, options: RulesetOptions): string {
  const { verdicts } = options;
  const sets = createRuleSets(snapshot.endpoints, snapshot.networkSets);
  const shared = sharedChains(snapshot, sets, verdicts);
  const tiers = snapshot.tiers.toSorted(byOrder);
  const local = activeEndpoints(snapshot.endpoints, node);

  const endpointChain = (endpoint: Endpoint, direction: Direction): Chain => ({
    name: `${direction === 'ingress' ? 'to' : 'from'}-${endpoint.interfaceName}`,
    lines: [
      'ct state established,related accept',
      ...(options.dropInvalid ? ['ct state invalid drop'] : []),
      // A workload's own tunnel would let its packets bypass these rules.
      ...(direction === 'egress'
        ? [`udp dport 4789 drop ${comment('VXLAN from a workload')}`, `ip protocol 4 drop ${comment('IP in IP from a workload')}`]
        : []),
      ...tiers.flatMap((tier) => {
        const policies = policiesOf(endpoint, tier, direction, snapshot.policies);
        return policies.length === 0 ? [] : [`jump ${shared.tier(tier, direction, policies)}`];
      }),
      ...endpoint.profiles.flatMap((name) => shared.profile(name, direction) ?? []).map((name) => `jump ${name}`),
      `${verdicts.deny} ${comment('no profile matched')}`,
    ],
  });
  const endpointChains = local.flatMap((endpoint) => [endpointChain(endpoint, 'ingress'), endpointChain(endpoint, 'egress')]);

  const dispatch = (side: 'from' | 'to'): Chain => ({
    name: `${side}-workload`,
    lines: [
      // Avoid a verdict map: during a table replacement, a packet that is still in the old rules could find the old map already empty, and
      // be dropped.
      ...local.map(({ interfaceName }) => `${side === 'from' ? 'iifname' : 'oifname'} "${interfaceName}" goto ${side}-${interfaceName}`),
      `drop ${comment('unknown interface')}`,
    ],
  });
  const base = (name: string, hook: string, lines: readonly string[]): Chain => ({
    name: `hook-${name}`,
    lines: [`type ${hook}; policy accept;`, ...lines],
  });
  const everyPrefix = (field: 'iifname' | 'oifname', rest: string): readonly string[] =>
    options.interfacePrefixes.map((prefix) => `${field} "${prefix}*" ${rest}`);

  const sources = local.flatMap(({ interfaceName, addresses }) =>
    addresses.map((address) => `"${interfaceName}" . ${formatNetwork(address)}`),
  );
  const pools = mergeNetworks(snapshot.pools.map(({ network }) => network)).map(formatNetwork);
  const translated = mergeNetworks(snapshot.pools.filter(({ natOutgoing }) => natOutgoing).map(({ network }) => network)).map(
    formatNetwork,
  );
  const chains = [
    base(
      'spoofing',
      'filter hook prerouting priority raw',
      everyPrefix('iifname', `iifname . ip saddr != @workload-sources drop ${comment('not the address of this workload')}`),
    ),
    base('forward-from', 'filter hook forward priority filter - 2', everyPrefix('iifname', 'goto from-workload')),
    base('forward-to', 'filter hook forward priority filter - 1', everyPrefix('oifname', 'goto to-workload')),
    base('input', 'filter hook input priority filter - 2', everyPrefix('iifname', 'goto from-workload')),
    ...(options.endpointToHost === 'accept'
      ? []
      : [
          base('endpoint-to-host', 'filter hook input priority filter - 1', [
            'ct state established,related accept',
            ...everyPrefix('iifname', `drop ${comment('DefaultEndpointToHostAction')}`),
          ]),
        ]),
    ...(translated.length === 0
      ? []
      : [
          base('nat-outgoing', 'nat hook postrouting priority srcnat', [
            `ip saddr ${oneOf(translated)} ip daddr != ${oneOf(pools)} masquerade fully-random`,
          ]),
        ]),
    dispatch('from'),
    dispatch('to'),
    ...endpointChains,
    ...shared.all(),
  ];
  const declarations = [declareSet('workload-sources', 'ifname . ipv4_addr', sources), ...sets.declarations()];
  return `table ip ${tableName} {\n  ${[...declarations, ...chains.map(render)].join('\n\n  ')}\n}\n`;
}

/** Returns an nft script that replaces the table in one transaction, so that no packet sees a missing or partial table. */
export function replacement(ruleset: string): string {
  return `add table ip ${tableName}\ndelete table ip ${tableName}\n${ruleset}`;
}
