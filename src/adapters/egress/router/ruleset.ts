/** The router's nftables table. It marks and translates the allowed connections. The cluster's other tables reject the rest. */
import { anyPort, gatewayAddress, resolverPort, type Exclusions, type Route } from '../../../domain/egress/routes.ts';
import type { Flow } from './connections.ts';
import { isMarked, markBit, namespacesOf, runIn, type Site } from './site.ts';

export interface Rules {
  readonly routes: readonly Route[];
  readonly exclusions: Exclusions;
  /** The links that forward only because the router needs the replies that arrive on them. */
  readonly guardedLinks: readonly string[];
}

/** How long a container can ask why it was refused. */
export const refusalLifetimeS = 600;

/** The nftables table of the egress rules. A cluster's name has no dot, so this is not another cluster's table. */
const tableOf = ({ cluster }: Site): string => `ip regent-${cluster}.egress`;
const removal = (site: Site): string => `add table ${tableOf(site)}\ndelete table ${tableOf(site)}\n`;
const chain = (name: string, ...rules: readonly string[]): string => `chain ${name} {\n${rules.join('\n')}\n}`;

function filter({ pool, networks }: Site, links: string, { routes, exclusions }: Rules): readonly string[] {
  const allow = (wanted: Route['scope']): readonly string[] =>
    routes
      .filter(({ scope }) => scope === wanted)
      .map(({ network, port }) => `ip daddr ${network} ${port === anyPort ? '' : `tcp dport ${port}`} goto allow`);
  const refuse = (excluded: readonly string[]): readonly string[] => excluded.map((network) => `ip daddr ${network} goto refuse`);
  return [
    'set addresses { type ipv4_addr; }',
    'set services { type ipv4_addr . inet_service; }',
    `set refused { type ipv4_addr . ipv4_addr . inet_service; flags dynamic, timeout; timeout ${refusalLifetimeS}s; size 1024; }`,
    chain('allow', `ct mark set ct mark | ${markBit}`),
    chain('refuse', 'update @refused { ip saddr . ip daddr . tcp dport }'),
    chain(
      'decide',
      ...networks.map((network) => `ip daddr ${network} return`),
      ...['udp', 'tcp'].map((protocol) => `ip daddr ${gatewayAddress} ${protocol} dport 53 goto allow`),
      'meta l4proto != tcp return',
      ...allow('host'),
      // This closes an address that the host has only just received.
      'fib daddr type local goto refuse',
      ...refuse(exclusions.listed),
      ...allow('listed'),
      'ip daddr @addresses goto allow',
      'ip daddr . tcp dport @services goto allow',
      ...refuse(exclusions.public.filter((network) => !exclusions.listed.includes(network))),
      ...allow('public'),
      'goto refuse',
    ),
    chain(
      'arriving',
      'type filter hook prerouting priority mangle - 5;',
      `ct state new iifname "${links}" ip saddr ${pool} jump decide`,
      `ct mark & ${markBit} != 0 ct original ip saddr ${pool} meta mark set meta mark | ${markBit}`,
    ),
  ];
}

function translation({ pool, address }: Site, { guardedLinks }: Rules): readonly string[] {
  const allowed = `ip saddr ${pool} ${isMarked}`;
  return [
    chain(
      'to-host',
      'type nat hook prerouting priority dstnat - 5;',
      ...['udp', 'tcp'].map((protocol) => `${allowed} ip daddr ${gatewayAddress} ${protocol} dport 53 dnat to ${address}:${resolverPort}`),
      `${allowed} ip daddr ${gatewayAddress} dnat to 127.0.0.1`,
    ),
    // By default, PostgreSQL and Redis admit only clients on the loopback.
    chain('to-loopback', 'type nat hook input priority 95;', `${allowed} ip daddr 127.0.0.1 snat to 127.0.0.1`),
    chain('to-outside', 'type nat hook postrouting priority srcnat - 5;', `${allowed} masquerade`),
    // In this hook, a bridged packet has no input link, and a NAT rule has shown whether the site wants the traffic.
    chain(
      'no-routing',
      'type filter hook postrouting priority srcnat + 1;',
      'ct state established,related accept',
      'ct status snat,dnat accept',
      ...guardedLinks.map((link) => `iifname "${link}" fib saddr type != local drop`),
    ),
  ];
}

/** Limits both ends' segments to the MTU of the host's route, as for the host's own connections. A VPN may drop larger ones silently. */
const mssClamp = ({ pool }: Site): string =>
  chain(
    'clamp-mss',
    'type filter hook forward priority mangle;',
    `tcp flags & syn == syn ${isMarked} ct original ip saddr ${pool} tcp option maxseg size set rt mtu`,
  );

/** Returns the nft command that opens the single address of a route. */
export function elementOf(site: Site, { network, port }: Route): string {
  const address = network.replace('/32', '');
  return `add element ${tableOf(site)} ${port === anyPort ? `addresses { ${address} }` : `services { ${address} . ${port} }`}\n`;
}

/** Runs a script in each namespace. It waits for all of them, so that a retry never overlaps. */
async function runEverywhere(site: Site, scriptFor: (isHost: boolean) => string): Promise<void> {
  const runs = namespacesOf(site).map((namespace) => runIn(namespace, 'nft', ['-f', '-'], scriptFor(namespace === null)));
  await Promise.allSettled(runs);
  await Promise.all(runs);
}

/** Replaces the table in one transaction. Open connections keep their marks and their translations. */
export function replaceTables(site: Site, rules: Rules, elements: ReadonlySet<string>): Promise<void> {
  return runEverywhere(site, (isHost) => {
    const body = isHost
      ? [...filter(site, site.agents?.bridge ?? 'cali*', rules), ...translation(site, rules), mssClamp(site)]
      : filter(site, 'cali*', rules);
    return `${removal(site)}table ${tableOf(site)} {\n${body.join('\n')}\n}\n${[...elements].join('')}`;
  });
}

export const addElements = (site: Site, elements: ReadonlySet<string>): Promise<void> => runEverywhere(site, () => [...elements].join(''));

export const removeTables = (site: Site): Promise<void> => runEverywhere(site, () => removal(site));

const listEverywhere = (site: Site, ...args: readonly string[]): Promise<readonly string[]> =>
  Promise.all(namespacesOf(site).map((namespace) => runIn(namespace, 'nft', args).catch(() => '')));

/** Lists the tables without their sets' elements, for a comparison with an earlier listing. */
export const listTables = async (site: Site): Promise<string> =>
  (await listEverywhere(site, '--terse', `list table ${tableOf(site)}`)).join();

interface SetListing {
  readonly nftables?: readonly { set?: { elem?: readonly { elem: { val: { concat: [string, string, number] }; expires: number } }[] } }[];
}

export type RefusedFlow = Flow & { readonly ageS: number };

/** Reads the connections that were refused recently. */
export async function refusedConnections(site: Site): Promise<readonly RefusedFlow[]> {
  return (await listEverywhere(site, '--json', `list set ${tableOf(site)} refused`))
    .flatMap((json) => (JSON.parse(json || '{}') as SetListing).nftables ?? [])
    .flatMap(({ set }) => set?.elem ?? [])
    .map(({ elem: { val, expires } }) => {
      const [client, address, port] = val.concat;
      // nft rounds the remaining time down.
      return { client, address, port, ageS: Math.max(0, refusalLifetimeS - expires - 1) };
    });
}
