/** What `up` and `image` need from this host. */
import { readFileSync, realpathSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { MachineError } from '../../domain/errors.ts';
import { checkDisk, findProgram, missingPrograms } from '../checks/host.ts';
import { cacheDirectory } from '../image/image.ts';
import { mayInstall, type Programs } from './needs.ts';
import { requirePrivileges, type Purpose } from './privileges.ts';

/** The free space that `up` requires, for the state and for the cache. */
export const diskMib = 3072;
/** The programs that every local cluster runs, and their Debian packages. */
export const programPackages: Programs = {
  ip: 'iproute2',
  iptables: 'iptables',
  nft: 'nftables',
  conntrack: 'conntrack',
  docker: 'docker.io',
  dockerd: 'docker.io',
  containerd: 'containerd',
  runc: 'runc',
  runsvdir: 'runit',
  svlogd: 'runit',
  nsenter: 'util-linux',
  unshare: 'util-linux',
  mount: 'mount',
};
/** What `up` installs: those programs, and the ones that only some operations run. */
export const clusterPrograms: Programs = {
  ...programPackages,
  python3: 'python3',
  ssh: 'openssh-client',
  ipset: 'ipset',
  modprobe: 'kmod',
  ps: 'procps',
};

/** @throws {MachineError} if one is not installed */
export function requirePrograms(programs: Programs): void {
  const missing = missingPrograms(Object.keys(programs));
  if (missing.length > 0) throw new MachineError(`missing programs: ${missing.join(', ')}`, { next: '`./regent up` installs them.' });
}

/**
 * Refuses a host on which an installation would be in vain.
 * @param isCreated whether the cluster exists, and so must start even on a full disk
 * @throws {MachineError}
 */
export function checkHostFor(command: string, purpose: Purpose = 'cluster', isCreated = false): void {
  if (!mayInstall()) return;
  requirePrivileges(command, purpose);
  if (isPodman())
    throw new MachineError(`${findProgram('docker')} is Podman; Regent needs Docker`, {
      next: 'Remove that package (Debian: apt-get remove podman-docker), then repeat the command: it installs docker.io.',
    });
  if (!isCreated) for (const folder of ['/var/lib/regent', cacheDirectory()]) checkDisk(folder, diskMib);
}

/** Whether `docker` is Podman, which provides it as a link or as a short script. */
export function isPodman(): boolean {
  const docker = findProgram('docker');
  if (docker === undefined) return false;
  return basename(realpathSync(docker)).startsWith('podman') || (statSync(docker).size < 65_536 && readFileSync(docker).includes('podman'));
}
