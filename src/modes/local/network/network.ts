/**
 * The agents' network: one namespace each, on a common bridge. Creation is idempotent and does not disturb running processes, so it also
 * completes a partly created cluster and repairs a running one.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { command, tryCommand } from '../../../util/process.ts';
import { servicesFolder, type LocalAgent, type LocalCluster } from '../description.ts';
import { ensureFirewallOpen } from './firewall.ts';
import type { Journal } from '../host/journal.ts';
import { isMountPoint } from '../host/mounts.ts';
import { agentRules, installPacketRules, missingPacketRules } from './packet-rules.ts';
import { processesIn } from '../host/processes.ts';
import { servicePid } from '../host/services.ts';
import { linkName } from '../settings/settings.ts';

/**
 * @param mayListen see `ensureFirewallOpen`
 *
 * @returns the chains of the host's firewall that had to be opened
 */
export async function createNetwork(cluster: LocalCluster, journal: Journal, mayListen = true): Promise<readonly string[]> {
  const bits = bitsOf(cluster);
  // Install the rules first, so that the network is never unprotected.
  await installPacketRules(cluster, journal);
  if (!linkExists(cluster.bridge)) {
    journal.note({ kind: 'link', name: cluster.bridge });
    // Fix the MAC address. Otherwise it changes with the bridge's ports, and the agents' ARP entries become stale.
    await ipBatch([`link add ${cluster.bridge} address ${hardwareAddressOf(cluster.bridge)} type bridge forward_delay 0`]);
  }
  // This also runs for an existing bridge, because an earlier `up` may have been killed right after creating it.
  await ipBatch([`addr replace ${cluster.hostAddress}/${bits} dev ${cluster.bridge}`, `link set ${cluster.bridge} up`]);
  writeFileSync(forwardingSwitch(cluster), '1');
  await Promise.all(cluster.agents.map((agent, k) => createAgent(cluster, agent, linkName(cluster.name, `a${k + 1}`), bits, journal)));
  return ensureFirewallOpen(cluster, journal, mayListen);
}

/** Describes the network resources that are missing or altered. Changes nothing. routes.ts handles routes. */
export async function missingInNetwork(cluster: LocalCluster): Promise<readonly string[]> {
  const bits = bitsOf(cluster);
  const links = linksIn((await tryCommand('ip', ['-j', 'addr', 'show'])).stdout);
  const missing = [
    ...(await missingPacketRules(cluster)),
    ...missingOf(links, cluster.bridge, { address: `${cluster.hostAddress}/${bits}` }),
  ];
  if (linkExists(cluster.bridge) && readFileSync(forwardingSwitch(cluster), 'utf8').trim() !== '1')
    missing.push(`IPv4 forwarding on ${cluster.bridge}`);
  for (const [k, agent] of cluster.agents.entries()) {
    missing.push(...missingOf(links, linkName(cluster.name, `a${k + 1}`), { master: cluster.bridge }));
    if (!isMountPoint(`/run/netns/${basename(agent.netns)}`)) {
      missing.push(`the name of the namespace ${basename(agent.netns)}`);
      continue;
    }
    const shown = await tryCommand('nsenter', [`--net=${agent.netns}`, 'sh', '-c', inspectAgentScript]);
    const [sysctls = '', ...json] = shown.stdout.split('\n');
    const inside = linksIn(json.join('\n'));
    const missingInside = [...missingOf(inside, 'lo', {}), ...missingOf(inside, 'eth0', { address: `${agent.address}/${bits}` })];
    if (!wantedSysctls.test(sysctls)) missingInside.push('the settings ip_forward, rp_filter, tcp_syn_retries and disable_ipv6');
    missing.push(...missingInside.map((what) => `${what} in ${agent.name}`));
  }
  return missing;
}

/** Disables IPv6 on containers' future links. Through a link-local address they could reach the agent and bypass every IPv4 rule. */
const noIpv6 = '../ipv6/conf/default/disable_ipv6';
/**
 * Makes an unanswered connection attempt fail after 7 s. By default Linux retries for two minutes with exponential backoff, so after a
 * one-minute partition an agent would need another 30 s to reach its storage.
 */
const synRetries = 2;
const sysctlFiles = ['ip_forward', 'tcp_syn_retries', ...['all', 'default', 'eth0'].map((link) => `conf/${link}/rp_filter`), noIpv6];
const wantedSysctls = new RegExp(`^1 ${synRetries} 0 0 0 [1-]$`);
/** Prints an agent's sysctls and addresses. It reads files with shell builtins, because it may run every few seconds. */
const inspectAgentScript = [
  'cd /proc/sys/net/ipv4 || exit 1',
  'said=',
  `for file in ${sysctlFiles.join(' ')}; do value=-; [ ! -e $file ] || read -r value < $file; said="$said$value "; done`,
  'echo "${said% }"',
  'exec ip -j addr show',
].join('; ');

export interface IpLink {
  readonly ifname: string;
  readonly flags: readonly string[];
  readonly master?: string;
  readonly addr_info: readonly { readonly local?: string; readonly prefixlen: number }[];
}

/** @param json the output of `ip -j addr show`; empty if that command failed */
function linksIn(json: string): readonly IpLink[] {
  return json.trim() === '' ? [] : (JSON.parse(json) as readonly IpLink[]);
}

/** Describes what a link lacks, or that the link itself is missing. */
function missingOf(
  links: readonly IpLink[],
  name: string,
  { master, address }: { readonly master?: string; readonly address?: string },
): readonly string[] {
  const link = links.find(({ ifname }) => ifname === name);
  if (link === undefined) return [`the link ${name}`];
  const has = link.addr_info.map(({ local = '', prefixlen }) => `${local}/${prefixlen}`);
  return [
    ...(link.flags.includes('UP') ? [] : [`the state "up" of ${name}`]),
    ...(master === undefined || link.master === master ? [] : [`the place of ${name} in the bridge ${master}`]),
    ...(address === undefined || has.includes(address) ? [] : [`the address ${address} of ${name}`]),
  ];
}

async function createAgent(cluster: LocalCluster, agent: LocalAgent, outer: string, bits: string, journal: Journal): Promise<void> {
  const namespace = basename(agent.netns);
  if (!isMountPoint(`/run/netns/${namespace}`)) {
    journal.note({ kind: 'netns', name: namespace });
    if (existsSync(agent.netns)) await tryCommand('ip', ['netns', 'delete', namespace]);
    const pid = pidInNamespace(cluster, agent);
    await ipBatch([pid === null ? `netns add ${namespace}` : `netns attach ${namespace} ${pid}`]);
  }
  if (!(await hasVethPair(namespace, outer))) {
    journal.note({ kind: 'link', name: outer });
    // If only one end of the veth pair is here, its peer is in an abandoned namespace. Delete it before creating the pair.
    await tryCommand('ip', ['-n', namespace, 'link', 'delete', 'eth0']);
    if (linkExists(outer)) await tryCommand('ip', ['link', 'delete', outer]);
    await ipBatch([`link add ${outer} type veth peer name eth0 netns ${namespace}`]);
  }
  // The remaining steps are idempotent and always run, because another program may have changed these settings.
  await ipBatch([`link set ${outer} master ${cluster.bridge} up`]);
  await command('nsenter', [
    `--net=${agent.netns}`,
    'sh',
    '-c',
    [
      `cd /proc/sys/net/ipv4; echo 1 > ip_forward; echo ${synRetries} > tcp_syn_retries`,
      'for link in all default eth0; do echo 0 > conf/$link/rp_filter; done',
      `[ ! -e ${noIpv6} ] || echo 1 > ${noIpv6}`,
    ].join('; '),
  ]);
  await ipBatch(
    [
      'link set lo up',
      `addr replace ${agent.address}/${bits} dev eth0`,
      'link set eth0 up',
      `route replace default via ${cluster.hostAddress}`,
    ],
    namespace,
  );
  await command('nsenter', [`--net=${agent.netns}`, 'nft', '-f', '-'], { input: agentRules(cluster) });
}

/** Whether both ends of the agent's veth pair exist. */
async function hasVethPair(namespace: string, outer: string): Promise<boolean> {
  if (!linkExists(outer)) return false;
  return (await tryCommand('ip', ['-n', namespace, 'link', 'show', 'eth0'])).exitCode === 0;
}

/** The pid of an agent's service that still runs in its network namespace after that lost its name; otherwise `null`. */
function pidInNamespace(cluster: LocalCluster, agent: LocalAgent): number | null {
  const services = servicesFolder(cluster);
  const own = processesIn('/proc/self/ns/net');
  const pids = [`felix-${agent.name}`, `share-${agent.name}`, `mesos-agent-${agent.name}`].map((name) => servicePid(services, name));
  return pids.find((pid) => pid !== null && !own.includes(pid)) ?? null;
}

/** A stable, locally administered MAC address (IEEE 802: the second least significant bit of the first octet is set). */
function hardwareAddressOf(link: string): string {
  const digest = createHash('sha256').update(link).digest();
  return ['02', ...[0, 1, 2, 3, 4].map((k) => (digest[k] ?? 0).toString(16).padStart(2, '0'))].join(':');
}

/** Forwards only what arrives on the bridge. The global ip_forward belongs to the user: changing it resets every link of the host. */
const forwardingSwitch = ({ bridge }: LocalCluster): string => `/proc/sys/net/ipv4/conf/${bridge}/forwarding`;

const bitsOf = (cluster: LocalCluster): string => cluster.subnet.split('/')[1] ?? '24';

function linkExists(name: string): boolean {
  return existsSync(join('/sys/class/net', name));
}

/** Runs several `ip` commands in one process. */
async function ipBatch(lines: readonly string[], namespace?: string): Promise<void> {
  await command('ip', [...(namespace === undefined ? [] : ['-n', namespace]), '-batch', '-'], { input: `${lines.join('\n')}\n` });
}
