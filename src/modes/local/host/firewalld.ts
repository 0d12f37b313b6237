/**
 * Admits a local cluster's traffic through firewalld, whose nftables table no other program may change. Only the runtime configuration
 * is used: a permanent change needs a reload, which would discard the user's own runtime rules.
 */
import { command, tryCommand } from '../../../util/process.ts';
import type { LocalCluster } from '../description.ts';
import type { Journal } from './journal.ts';
import { isClusterLink } from '../settings/settings.ts';

export interface FirewalldSetting {
  readonly zone: string;
  /** As in `firewall-cmd --add-TYPE=VALUE`. */
  readonly type: 'rich-rule' | 'interface';
  readonly values: readonly string[];
}

/** These built-in zones forward between their own interfaces, and admit nothing else. */
const closedZones = ['block', 'drop'];

export const isFirewalldRunning = async (): Promise<boolean> => (await tryCommand('firewall-cmd', ['--state'])).exitCode === 0;

/** Admits the agents to these ports of the host. firewalld already accepts replies. */
export async function admitToHost(
  { bridge, subnet, hostAddress }: LocalCluster,
  ports: readonly number[],
  journal: Journal,
): Promise<void> {
  const values = ports.map(
    (port) =>
      `rule family="ipv4" source address="${subnet}" destination address="${hostAddress}" port port="${port}" protocol="tcp" accept`,
  );
  const zone = (await zoneOf(bridge)) ?? (await command('firewall-cmd', ['--get-default-zone'])).trim();
  // A zone that matches the source address takes precedence over the interface's.
  const bySource = (await activeZones()).filter(({ hasSources }) => hasSources).map(({ name }) => name);
  for (const each of new Set([zone, ...bySource])) await add({ zone: each, type: 'rich-rule', values }, journal);
}

/** Admits traffic between the agents, which firewalld sees once Docker has loaded br_netfilter. A zone that the user chose stays. */
export async function admitBetweenAgents({ bridge }: LocalCluster, journal: Journal): Promise<void> {
  if ((await zoneOf(bridge)) !== null) return;
  // Sharing a zone with the user's networks would admit the agents to them.
  const taken = (await activeZones()).filter(({ hasSources, interfaces }) => hasSources || !interfaces.every(isClusterLink));
  const zone = closedZones.find((closed) => taken.every(({ name }) => name !== closed));
  if (zone !== undefined) await add({ zone, type: 'interface', values: [bridge] }, journal);
}

export async function removeFirewalldSetting({ zone, type, values }: FirewalldSetting): Promise<void> {
  const args = [`--zone=${zone}`, ...values.map((value) => `--remove-${type}=${value}`)];
  await tryCommand('firewall-cmd', args);
  // The user may have run --runtime-to-permanent. Otherwise this changes no file.
  await tryCommand('firewall-cmd', ['--permanent', ...args]);
}

async function add(setting: FirewalldSetting, journal: Journal): Promise<void> {
  journal.note({ kind: 'firewalld', ...setting });
  await command('firewall-cmd', [`--zone=${setting.zone}`, ...setting.values.map((value) => `--add-${setting.type}=${value}`)]);
}

async function zoneOf(link: string): Promise<string | null> {
  const { exitCode, stdout } = await tryCommand('firewall-cmd', [`--get-zone-of-interface=${link}`]);
  return exitCode === 0 ? stdout.trim() : null;
}

interface ActiveZone {
  readonly name: string;
  readonly interfaces: readonly string[];
  readonly hasSources: boolean;
}

/** firewall-cmd prints each zone's name, and below it, indented, its interfaces and sources. */
async function activeZones(): Promise<readonly ActiveZone[]> {
  const zones = (await command('firewall-cmd', ['--get-active-zones'])).matchAll(/^(\S+).*((?:\n .*)*)/gm);
  return [...zones].map(([, name = '', bindings = '']) => ({
    name,
    interfaces: /interfaces: (.+)/.exec(bindings)?.[1]?.split(' ') ?? [],
    hasSources: bindings.includes('sources:'),
  }));
}
