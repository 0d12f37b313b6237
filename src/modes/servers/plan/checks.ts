/** The checks of the preflight. Each is a pure function of what the hosts reported. */
import { isWithin, overlaps, parseNetwork, toNumber } from '../../../util/ipv4.ts';
import { kernelProblem } from '../../../storage/ceph/needs.ts';
import { isControlHost, type Deployment, type Host } from '../deployment.ts';
import type { Facts } from '../facts.ts';
import type { Port } from '../part.ts';
import { cephData } from '../parts/host-storage.ts';
import type { HostPaths } from '../paths.ts';
import { recordOf, type Fleet, type Listed } from './fleet.ts';
import { siteAddressOf } from './identify.ts';
import type { Problem } from '../../../host/checks/result.ts';

const defaultSkewMs = 2_000;
/** The workstation's limit is looser, because its clock is used only to date certificates. */
const maxWorkstationSkewMs = 60_000;
/** Disk space for a new host: the unpacked image, Debian's packages, and the margin of the disk guard. */
const newHostMib = 3_072;
/** Routes with a shorter prefix are ignored: they are parts of a split default route, as VPNs install. */
const leastRouteBits = 9;

/** What must hold before servers can be matched to hosts. */
export function serverProblems(fleet: Fleet): readonly Problem[] {
  return fleet.listed.flatMap((listed) => systemProblem(listed) ?? identityProblem(fleet, listed) ?? []);
}

function systemProblem({ server: { label }, facts }: Listed): Problem | undefined {
  if (!['debian 12', 'debian 13', 'ubuntu 24.04'].includes(`${facts.os} ${facts.release}`))
    return { message: `${label}: runs ${facts.os || 'an unknown system'} ${facts.release}`.trim(), fix: 'Use Debian 12 or 13.' };
  if (facts.architecture !== 'x86_64')
    return { message: `${label}: its architecture is ${facts.architecture}`, fix: 'Use an x86-64 server.' };
  if (!facts.hasSystemd) return { message: `${label}: systemd is not running`, fix: 'Install systemd-sysv, and reboot.' };
  if (facts.addresses.length === 0) return { message: `${label}: the ip command is missing`, fix: 'Install iproute2.' };
  return undefined;
}

function identityProblem(fleet: Fleet, listed: Listed): Problem | undefined {
  const { entry, facts } = listed;
  const earlier = (isSame: (other: Listed) => boolean): string | undefined =>
    fleet.listed.slice(0, fleet.listed.indexOf(listed)).find(isSame)?.entry.ssh;
  const address = siteAddressOf(fleet, listed)?.address;
  const chooseAddress = `List it as ${entry.ssh}=ADDRESS, with the IPv4 address at which the other hosts reach it.`;

  const twin = earlier((other) => other.facts.machine === facts.machine);
  if (twin !== undefined) return { message: `${entry.ssh}: is the same machine as ${twin}`, fix: 'List each server once.' };
  if (address === undefined)
    return {
      message: `${entry.ssh}: ${entry.address ?? facts.sshAddress} is not an IPv4 address of its network interfaces`,
      fix: chooseAddress,
    };
  const rival = earlier((other) => siteAddressOf(fleet, other)?.address === address);
  if (rival !== undefined) return { message: `${entry.ssh}: duplicate address ${address}, which ${rival} has too`, fix: chooseAddress };
  const original = earlier((other) => recordOf(other) !== null && recordOf(other)?.self === recordOf(listed)?.self);
  if (original !== undefined)
    return { message: `${entry.ssh}: has the same identity in the cluster as ${original}`, fix: 'Reinstall the one that is a clone.' };
  return undefined;
}

/** Finds clock skew against the median host, and reports only what network delay cannot explain. */
export function clockProblems(listed: readonly Listed[], maxSkewMs = defaultSkewMs): readonly Problem[] {
  const median = listed.toSorted((one, other) => one.facts.clockAheadMs.least - other.facts.clockAheadMs.least)[listed.length >> 1];
  if (median === undefined) return [];
  const compare = (label: string, { least, most }: Facts['clockAheadMs'], limitMs: number): readonly Problem[] => {
    const aheadMs = least - median.facts.clockAheadMs.most;
    const behindMs = median.facts.clockAheadMs.least - most;
    if (Math.max(aheadMs, behindMs) <= limitMs) return [];
    const skew = `${Math.ceil(Math.max(aheadMs, behindMs) / 100) / 10} s ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
    const fix = 'Synchronize the clocks: install systemd-timesyncd, and run `timedatectl set-ntp true`.';
    return [{ message: `${label}: clock skew: it is ${skew} ${median.entry.ssh}`, fix }];
  };
  return [
    ...listed.flatMap(({ entry, facts }) => compare(entry.ssh, facts.clockAheadMs, maxSkewMs)),
    ...compare('this workstation', { least: 0, most: 0 }, maxWorkstationSkewMs),
  ];
}

export function kernelProblems({ ceph }: Deployment, host: Host, { kernel }: Facts): readonly Problem[] {
  const problem = ceph === undefined ? null : kernelProblem(kernel);
  return problem === null ? [] : [{ ...problem, message: `${host.ssh}: ${problem.message}` }];
}

export function isOverlapping(one: string, other: string): boolean {
  const first = parseNetwork(one);
  const second = parseNetwork(other);
  return first !== null && second !== null && overlaps(first, second);
}

export const usedNetworks = (facts: Facts): readonly string[] => [
  ...facts.addresses.map(({ address, prefixLength }) => `${address}/${prefixLength}`),
  ...facts.peers,
  ...facts.routes.filter((route) => (parseNetwork(route)?.bits ?? 0) >= leastRouteBits),
];

export function networkProblems({ meshNetwork, pool, calico }: Deployment, host: Host, facts: Facts): readonly Problem[] {
  // The routes of an installed host include the cluster's own.
  if (facts.isInstalled) return [];
  const used = usedNetworks(facts);
  return Object.entries({ 'mesh-network': meshNetwork, ...(calico.kind !== 'external' && { pool }) }).flatMap(([flag, network]) => {
    const clash = used.find((each) => isOverlapping(each, network));
    const fix = `Set ${flag} to a network that the hosts do not use.`;
    return clash === undefined ? [] : { message: `${host.ssh}: ${flag} ${network} overlaps ${clash}, which it uses`, fix };
  });
}

/**
 * Checks that the host can hold the floating address.
 * @param isOwn whether the cluster may already hold the address
 */
export function floatingProblems({ floatingAddress }: Deployment, host: Host, facts: Facts, isOwn: boolean): readonly Problem[] {
  if (floatingAddress === null) return [];
  const subnet = `${host.address}/${host.prefixLength}`;
  const size = 2 ** (32 - host.prefixLength);
  const fix = "Set floating-address to an unused address in the control hosts' subnet, or to none behind a load balancer.";
  if (floatingAddress === host.address || (!isOwn && facts.addresses.some(({ address }) => address === floatingAddress)))
    return [{ message: `${host.ssh}: the floating address ${floatingAddress} is in use as its own address`, fix }];
  if (isControlHost(host) && (!isWithin(floatingAddress, subnet) || [0, size - 1].includes(toNumber(floatingAddress) % size)))
    return [{ message: `${host.ssh}: the floating address ${floatingAddress} is not a host address in its subnet ${subnet}`, fix }];
  return [];
}

/**
 * Finds the needed ports that other programs use.
 * @param own the ports that the cluster's services on this host may already hold
 */
export function portProblems(
  { ports }: Deployment,
  host: Host,
  facts: Facts,
  needed: readonly Port[],
  own: readonly Port[],
): readonly Problem[] {
  const isSame = (one: Port, other: Port): boolean =>
    one.port === other.port && one.protocol === other.protocol && (one.address ?? other.address) === (other.address ?? one.address);
  const flags = { [ports.gateway]: 'https-port', [ports.api]: 'api-port', [ports.mesh]: 'mesh-port' };
  return needed.flatMap((port) => {
    const listener = facts.listeners.find((each) => isSame(each, port));
    if (listener === undefined || own.some((each) => isSame(each, port))) return [];
    return {
      message: `${host.ssh}: ${port.protocol.toUpperCase()} port ${port.port} is in use by ${listener.program}`,
      fix: `Stop and disable that service${port.port in flags ? `, or set ${flags[port.port]}` : ''}.`,
    };
  });
}

/** @param neededMib what the uploads and the storage replica will add */
export function diskProblems(
  paths: HostPaths,
  host: Host,
  { freeMib, hasOneDisk, hasStoreDisk, isInstalled }: Facts,
  { uploadMib, storeMib }: { readonly uploadMib: number; readonly storeMib: number },
): readonly Problem[] {
  const install = Math.ceil(uploadMib);
  // The other services need some room beside a store on their disk.
  const data = (isInstalled && (hasStoreDisk || storeMib === 0) ? 0 : newHostMib) + (hasStoreDisk ? 0 : storeMib);
  const neededMib = { ...(hasOneDisk ? { install: 0, data: install + data } : { install, data }), store: hasStoreDisk ? storeMib : 0 };
  const folders = { ...paths, store: cephData(paths) };
  return (['install', 'data', 'store'] as const)
    .filter((folder) => freeMib[folder] < neededMib[folder])
    .map((folder) => ({
      message: `${host.ssh}: the disk of ${folders[folder]} has ${freeMib[folder]} MiB free, but needs ${neededMib[folder]} MiB`,
      fix:
        'Free some space, or mount a larger disk there.' +
        (storeMib === 0 ? '' : ` The store takes ${storeMib} MiB of it: see storage-size.`),
    }));
}
