/**
 * How an agent of Apache Mesos or clusterd runs the node image on a CNI network.
 * docs/operations/existing-cluster.md#configure-your-own-agents explains the flags.
 */
import { existsSync } from 'node:fs';

export type CgroupVersion = 1 | 2;

/** The version that Mesos uses on this host. A hybrid host counts as version 1. */
export const hostCgroupVersion = (): CgroupVersion => (existsSync('/sys/fs/cgroup/cgroup.controllers') ? 2 : 1);

export interface MesosContainerizer {
  readonly cgroupVersion: CgroupVersion;
  readonly cgroupsRoot: string;
  /** Contains one `repository:tag.tar` per image. */
  readonly imageDir: string;
  readonly imageStoreDir: string;
  readonly cniConfigDir: string;
  readonly cniPluginsDir: string;
  /** False for Apache Mesos 1.11, whose isolator fails on Linux 5.8 and later. */
  readonly canDropCapabilities: boolean;
}

export function containerizerFlags(containerizer: MesosContainerizer): readonly string[] {
  const isolators = [
    'filesystem/linux',
    'docker/runtime',
    'network/cni',
    'namespaces/pid',
    'namespaces/ipc',
    ...(containerizer.canDropCapabilities ? ['linux/capabilities'] : []),
    'linux/nnp',
    'cgroups/cpu',
    'cgroups/pids',
    // On version 2 this isolator destroys a container at any OOM kill, also in a child cgroup. `executorWrapper` replaces it.
    ...(containerizer.cgroupVersion === 1 ? ['cgroups/mem'] : []),
  ];
  return [
    '--launcher=linux',
    `--cgroups_root=${containerizer.cgroupsRoot}`,
    '--no-systemd_enable_support',
    '--containerizers=mesos',
    '--image_providers=docker',
    `--docker_registry=${containerizer.imageDir}`,
    `--docker_store_dir=${containerizer.imageStoreDir}`,
    `--isolation=${isolators.join(',')}`,
    `--network_cni_config_dir=${containerizer.cniConfigDir}`,
    `--network_cni_plugins_dir=${containerizer.cniPluginsDir}`,
    '--executor_registration_timeout=2mins',
  ];
}

const loopbackDns = { mesos: [{ network_mode: 'CNI', dns: { nameservers: ['127.0.0.1'] } }] };
/** Gives each container a resolv.conf of its own, with which lookups fail at once. By default, Mesos mounts the host's file. */
export const ownResolverFlag = `--default_container_dns=${JSON.stringify(loopbackDns)}`;

/**
 * A script in place of mesos-executor. It runs as root in the container's cgroups, before the task, and prepares what the task cannot:
 * the memory controller and limit on cgroup v2, and a /dev/shm of 2 GiB or more.
 *
 * @param executor the path of mesos-executor, quoted for the shell
 */
export function executorWrapper(executor: string): string {
  return [
    '#!/bin/sh',
    // Another framework's executor may not be root.
    'if [ -n "${REGENT_MEMORY_MIB:-}" ] && [ -e /sys/fs/cgroup/cgroup.controllers ]; then',
    // The container sees only the child `leaf` of its cgroup.
    '  leaf=/sys/fs/cgroup$(sed -n "s/^0:://p" /proc/self/cgroup)',
    '  echo +memory >"${leaf%/leaf}/cgroup.subtree_control" || exit',
    '  echo "$((REGENT_MEMORY_MIB * 1048576))" >"$leaf/memory.max" || exit',
    'fi',
    'for word; do',
    '  case ${REGENT_SHM_MIB:+$word} in --rootfs=*) mount -n -o "remount,size=${REGENT_SHM_MIB}m" "${word#*=}/dev/shm" ;; esac',
    'done',
    `exec ${executor} "$@"`,
    '',
  ].join('\n');
}

/**
 * Returns a wrapper script that omits the mount over /proc/sysrq-trigger. Mesos masks that file in every container, and fails on a kernel
 * that lacks it.
 * @param launcher the path of mesos-containerizer, quoted for the shell
 */
export function launcherWithoutSysrq(launcher: string): string {
  return [
    '#!/bin/sh',
    `mount='{[^{}]*"target":"[^"]*/proc/sysrq-trigger"[^{}]*},'`,
    '[ -z "$MESOS_CONTAINERIZER_LAUNCH_INFO" ] || MESOS_CONTAINERIZER_LAUNCH_INFO=$(printf %s ' +
      '"$MESOS_CONTAINERIZER_LAUNCH_INFO" | sed "s#$mount##")',
    `exec ${launcher} "$@"`,
    '',
  ].join('\n');
}
