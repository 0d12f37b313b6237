/** Runs the programs of Apache Mesos or clusterd, and adapts to the build that a host has. */
import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { MachineError } from '../../../../domain/errors.ts';
import { executorWrapper, hostCgroupVersion, launcherWithoutSysrq } from '../../../../host/apache-mesos.ts';
import type { Environment, Program } from '../../../../host/program.ts';
import { shellQuote } from '../../../../util/shell.ts';
import type { Deployment } from '../../deployment.ts';
import type { HostFile, Needs, Placement } from '../../part.ts';
import { zooKeeperSessionMs } from './mesos-access.ts';
import { buildOf, findProgram, requireInstalled } from './programs.ts';

type Role = 'mesos-master' | 'mesos-agent';

export function mesosNeeds({ deployment, host }: Placement, role: Role, port: number): Needs {
  // Agents authenticate with CRAM-MD5.
  const plugin = `/usr/lib/${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu/sasl2/libcrammd5.so`;
  return {
    packages: deployment.mesos.kind === 'installed' ? [{ name: 'libsasl2-modules', provides: plugin }] : [],
    ports: [{ port, protocol: 'tcp', address: host.meshAddress }],
    prerequisites: requireInstalled(deployment, 'mesos', role),
  };
}

export const mesosBuild = (deployment: Deployment, role: Role): string =>
  deployment.mesos.kind === 'embedded' ? deployment.version : buildOf(findProgram(deployment, 'mesos', role));

/** Sets the library path for an uploaded installation, which is not at the prefix that it was built for. */
export function libraryPath(deployment: Deployment): Environment {
  const { folder } = deployment.mesos;
  const libraries = join(findProgram(deployment, 'mesos', 'mesos-agent'), '../../lib');
  return folder !== null && libraries.startsWith(folder) ? { LD_LIBRARY_PATH: libraries } : {};
}

export function installedProgram({ deployment, host }: Placement, role: Role, flags: readonly string[]): Program {
  return {
    command: [
      findProgram(deployment, 'mesos', role),
      `--ip=${host.meshAddress}`,
      `--zk_session_timeout=${zooKeeperSessionMs}ms`,
      '--authenticate_http_readonly',
      '--authenticate_http_readwrite',
      ...flags,
    ],
    env: {
      ...libraryPath(deployment),
      // At INFO, an agent logs ZooKeeper's password.
      MESOS_LOGGING_LEVEL: 'WARNING',
      // Containers can reach their agent's port, and must not be able to send messages in the master's name.
      LIBPROCESS_REQUIRE_PEER_ADDRESS_IP_MATCH: 'true',
    },
  };
}

const tryProgram = (deployment: Deployment, program: string, args: readonly string[]): SpawnSyncReturns<string> =>
  spawnSync(program, args, { env: { PATH: '/usr/bin:/bin', ...libraryPath(deployment) }, encoding: 'utf8', timeout: 60_000 });

/**
 * Without `--master`, an agent validates its flags against the host and exits.
 *
 * @throws {MachineError} if the agent does not accept the host's cgroup layout
 */
export function checkCgroupLayout(deployment: Deployment): void {
  const { stderr, error } = tryProgram(deployment, findProgram(deployment, 'mesos', 'mesos-agent'), ['--work_dir=/nonexistent']);
  if (error === undefined && stderr.includes('cgroups2 mount at an unexpected location'))
    throw new MachineError('this Mesos does not run on hybrid cgroups', {
      next: 'Remove systemd.unified_cgroup_hierarchy=0 from the kernel command line, and reboot.',
    });
}

/**
 * Whether this build's capabilities isolator works. A trial launch decides, because clusterd reports the same version as Apache Mesos 1.11.
 *
 * @throws {MachineError} if this build cannot run containers on this host
 */
export function canDropCapabilities(deployment: Deployment): boolean {
  const launcher = findProgram(deployment, 'mesos', 'mesos-containerizer');
  const launch = { command: { shell: true, value: 'true' }, bounding_capabilities: { capabilities: ['CHOWN'] } };
  const { status, stderr, error } = tryProgram(deployment, launcher, ['launch', `--launch_info=${JSON.stringify(launch)}`]);
  if (status === 0) return true;
  // Mesos 1.11 aborts while it formats the error about capabilities that it does not know.
  if (error !== undefined || !/unreachable statement at .*capabilities\.cpp/.test(stderr))
    throw new MachineError(`${launcher} does not run: ${error?.message ?? stderr.trim()}`, {
      next: 'Use a build for this Debian release and architecture, and install the libraries that it needs.',
    });
  if (hostCgroupVersion() === 2)
    throw new MachineError('this Mesos does not support cgroup v2', {
      next: 'Use clusterd, or Debian 12 booted with systemd.unified_cgroup_hierarchy=0.',
    });
  return false;
}

export const launcherFolder = ({ paths }: Placement): string => join(paths.config, 'mesos-agent/launchers');
const installedLaunchers = ({ deployment }: Placement): string => dirname(findProgram(deployment, 'mesos', 'mesos-containerizer'));

/** The scripts in the agent's `--launcher_dir`. */
export function launcherWrappers(placement: Placement): readonly HostFile[] {
  const wrap = (name: string, wrapper: (program: string) => string): HostFile => ({
    path: join(launcherFolder(placement), name),
    content: wrapper(shellQuote(join(installedLaunchers(placement), name))),
    mode: 0o755,
  });
  return [
    wrap('mesos-executor', executorWrapper),
    ...(existsSync('/proc/sysrq-trigger') ? [] : [wrap('mesos-containerizer', launcherWithoutSysrq)]),
  ];
}

/** Links Mesos' other programs into the `--launcher_dir`. Scripts would fail in a build with launcher sealing. */
export function linkLaunchers(placement: Placement): void {
  const wrapped = launcherWrappers(placement).map(({ path }) => path);
  const installed = installedLaunchers(placement);
  mkdirSync(launcherFolder(placement), { recursive: true });
  for (const name of readdirSync(installed)) {
    const link = join(launcherFolder(placement), name);
    if (!name.startsWith('mesos-') || wrapped.includes(link)) continue;
    // The running agent may need the link at any moment.
    rmSync(`${link}.new`, { force: true });
    symlinkSync(join(installed, name), `${link}.new`);
    renameSync(`${link}.new`, link);
  }
}
