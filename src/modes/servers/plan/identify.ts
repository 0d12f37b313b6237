/** Matches the listed servers to the hosts of the record. A server is known by the record that it stores, not by its address. */
import { isAddress, isAlwaysBlocked, isInAny } from '../../../domain/egress/addresses.ts';
import { UsageError } from '../../../domain/errors.ts';
import { formatAddress, parseNetwork } from '../../../util/ipv4.ts';
import type { Deployment, Host } from '../deployment.ts';
import type { Facts } from '../facts.ts';
import type { HostRecord } from '../record.ts';
import type { Surveyed } from '../server.ts';
import { recordOf, type Fleet, type Listed } from './fleet.ts';

export const maxHosts = 254;

export interface Identified extends Listed {
  readonly host: Host;
  readonly isNew: boolean;
}

function knownHost({ record }: Fleet, { facts }: Surveyed): Host | undefined {
  const isMember = facts.record?.deployment.id === record?.deployment.id;
  return record?.deployment.hosts.find(({ index }) => isMember && index === facts.record?.self);
}

/**
 * Returns a server's address in the site's network. A known host keeps its address, even if this workstation reaches it at another.
 * `undefined` if the server has no such address.
 */
export function siteAddressOf(fleet: Fleet, listed: Listed): Facts['addresses'][number] | undefined {
  const { entry, facts } = listed;
  // SSH may arrive over IPv6 or loopback.
  const primary = facts.addresses.find(({ device }) => device === facts.defaultDevice)?.address;
  const wanted = entry.address === undefined ? [knownHost(fleet, listed)?.address, facts.sshAddress, primary] : [entry.address];
  return wanted.flatMap((each) => facts.addresses.filter(({ address, device }) => address === each && device !== 'lo'))[0];
}

/** The record under which a server's services were installed; `null` if it has none. */
export function installedRecord({ record }: Fleet, surveyed: Surveyed): HostRecord | null {
  const own = recordOf(surveyed);
  if (own !== null || record === null || !surveyed.facts.isInstalled) return own;
  // The server has services but no record, so it has lost its data folder.
  const { hosts } = record.deployment;
  return { ...record, self: (hosts.find(({ ssh }) => ssh === surveyed.server.label) ?? hosts[0])?.index ?? 0 };
}

export function identify(fleet: Fleet, networks: Pick<Deployment, 'meshNetwork' | 'pool'>): readonly Identified[] {
  const { hosts = [], departed = [] } = fleet.record?.deployment ?? {};
  const usedIndexes = new Set([...hosts, ...departed].map(({ index }) => index));
  const usedNames = new Set([...fleet.listed, ...fleet.unlisted].map((each) => knownHost(fleet, each)?.name));
  let index = fleet.record?.lastIndex ?? 0;

  const newIdentity = ({ hostname }: Facts): Pick<Host, 'index' | 'name' | 'meshAddress' | 'pool' | 'seat' | 'isInitial'> => {
    if (usedIndexes.size >= maxHosts) throw new UsageError(`a cluster has at most ${maxHosts} hosts`, { next: 'Remove hosts first.' });
    do index = (index % maxHosts) + 1;
    while (usedIndexes.has(index));
    let name = /^[a-z0-9]([a-z0-9-]{0,48}[a-z0-9])?/.exec(hostname.toLowerCase().replaceAll('_', '-'))?.[0] ?? 'host';
    while (usedNames.has(name) || name === 'localhost') name = `${name}-${index}`;
    usedIndexes.add(index);
    usedNames.add(name);
    const pool = slice(networks.pool, index);
    return {
      index,
      name,
      meshAddress: slice(networks.meshNetwork, index).address,
      pool: `${pool.address}/${pool.bits}`,
      seat: null,
      isInitial: false,
    };
  };

  return fleet.listed.map((listed) => {
    const { entry, facts } = listed;
    const site = siteAddressOf(fleet, listed);
    if (site === undefined) throw new Error(`${entry.ssh} has no site address`);
    const known = knownHost(fleet, listed);
    const clusterAddresses = [site.address, networks.meshNetwork, networks.pool, fleet.record?.deployment.floatingAddress ?? []].flat();
    const otherAddresses = [...facts.addresses.map(({ address }) => address), ...facts.ipv6Addresses].filter(
      (address) => isAddress(address) && !isAlwaysBlocked(address) && !isInAny(address, clusterAddresses),
    );
    const observed = {
      ssh: entry.ssh,
      ...site,
      otherAddresses,
      ...(facts.os === 'ubuntu' ? { debian: 13, isUbuntu: true as const } : { debian: Number(facts.release) }),
      hasKernelWireguard: facts.hasKernelWireguard,
    };
    return { ...listed, host: { ...(known ?? newIdentity(facts)), ...observed }, isNew: known === undefined };
  });
}

/** Splits a network into 256 equal subnets, and returns the one at `index`. */
function slice(network: string, index: number): { readonly address: string; readonly bits: number } {
  const { base = 0, bits = 0 } = parseNetwork(network) ?? {};
  return { address: formatAddress(base + index * 2 ** (24 - bits)), bits: bits + 8 };
}
