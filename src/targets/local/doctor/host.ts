/** What a local cluster needs from its host. */
import { accessSync, constants, existsSync, readFileSync, realpathSync, statfsSync, statSync } from 'node:fs';
import { availableParallelism, machine, totalmem } from 'node:os';
import { basename, join } from 'node:path';
import { defaultMemoryMib, type Settings } from '../../../domain/settings.ts';
import { clusterPaths, stateRoot } from '../description.ts';
import { isMountPoint } from '../mounts.ts';
import { checkCgroups, checkExecutable, checkFileSystem, checkForwarding, checkNetworking, programPackages } from '../host-checks.ts';
import { checkDisk, checkPrograms, findProgram, missingPrograms } from '../../../provision/checks/host.ts';
import { existingParent } from '../../../util/files.ts';
import { cacheDirectory, nodeImage } from '../../../provision/image/image.ts';
import { error, ok, skipped, warning, type Checks, type Result } from '../../../provision/checks/result.ts';

export const isRoot = process.getuid?.() === 0;
export const needsRoot = skipped('not checked without root', 'Run this command with sudo.');

/** The same free space that the launcher requires. */
const diskMib = 3072;
const controlPlaneMib = 1024;
/** File systems that cannot hold a cluster's state, by their magic number in statfs(2). */
const unsuitable: Readonly<Record<number, string>> = { 0x794c7630: 'overlayfs', 0x6969: 'NFS', 0x01021994: 'tmpfs' };

export function hostChecks({ name, nodes, mem, masters }: Settings): Checks {
  const { state } = clusterPaths(name);
  const stateDisk = (folder: string): Result => {
    const result = checkDisk(folder, diskMib);
    if (isRoot) accessSync(existingParent(folder), constants.W_OK);
    const type = unsuitable[statfsSync(existingParent(folder)).type];
    return type === undefined ? result : warning(`${folder} is on ${type}`, 'Mount an ext4 or XFS disk there.');
  };
  return {
    root: () => (isRoot ? ok('running as root') : warning('a local cluster needs root', 'Start it with sudo.')),
    cpu: () => {
      if (machine() !== 'x86_64') return error(`the node image does not run on ${machine()}`, 'Use an x86-64 machine.');
      const cores = availableParallelism();
      return cores < 2 ? warning('one core causes needless elections', 'Add a second core.') : ok(`x86-64, ${cores} cores`);
    },
    memory: () => {
      const totalMib = Math.floor(Math.min(totalmem(), process.constrainedMemory() || Infinity) / 1024 ** 2);
      const neededMib = nodes * (mem ?? defaultMemoryMib(totalMib, nodes)) + controlPlaneMib;
      const message = `${totalMib} MiB; the cluster may use ${neededMib} MiB`;
      return neededMib > totalMib ? warning(message, 'Add memory, or lower --mem or --nodes.') : ok(message);
    },
    'state-disk': () => stateDisk(state),
    'docker-disk': () => (isMountPoint(join(state, 'docker')) ? stateDisk(join(state, 'docker')) : null),
    'state-exec': () => (isRoot ? checkExecutable(stateRoot).then(() => ok(`programs run from ${stateRoot}`)) : needsRoot),
    'cache-disk': () => checkDisk(cacheDirectory(), diskMib),
    programs: () =>
      checkPrograms({
        ...programPackages,
        mmdebstrap: 'mmdebstrap',
        python3: 'python3',
        ssh: 'openssh-client',
        ipset: 'ipset',
        modprobe: 'kmod',
        ps: 'procps',
        ...(masters > 1 && { java: 'default-jre-headless' }),
      }),
    docker: () => (isPodman() ? error('the docker command is Podman', 'Run: apt-get remove podman-docker') : null),
    keyring: () =>
      existsSync('/usr/share/keyrings/debian-archive-keyring.gpg') || nodeImage().exists
        ? null
        : warning("building the node image needs Debian's archive keys", 'Run: apt-get install debian-archive-keyring gpg'),
    forwarding: () => {
      if (!isRoot) return needsRoot;
      checkForwarding();
      return ok('IPv4 forwarding can be enabled');
    },
    networking: async () => {
      if (!isRoot) return needsRoot;
      if (missingPrograms(['unshare', 'ip', 'nft']).length > 0)
        return skipped('not checked without unshare, ip and nft', 'Install the missing programs.');
      await checkNetworking();
      return ok('namespaces, veth pairs, bridges and nftables work');
    },
    overlay: () => checkFileSystem('overlay', { dryRun: true }).then(() => ok('available')),
    fuse: () => checkFileSystem('fuse', { dryRun: true }).then(() => ok('available')),
    cgroups: () => {
      checkCgroups();
      return ok('mounted');
    },
  };
}

/** Podman provides `docker` as a link or as a short script. */
function isPodman(): boolean {
  const docker = findProgram('docker');
  if (docker === undefined) return false;
  return basename(realpathSync(docker)).startsWith('podman') || (statSync(docker).size < 65_536 && readFileSync(docker).includes('podman'));
}
