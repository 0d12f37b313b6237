/**
 * Prepares a local cluster for an external Mesos: the image archive for its containerizer, self-contained CNI plugin wrappers, and the
 * agents' command lines. docs/operations/existing-cluster.md#configure-your-own-agents explains the flags.
 */
import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import {
  ownResolverFlag,
  containerizerFlags,
  executorWrapper,
  hostCgroupVersion,
  launcherWithoutSysrq,
} from '../../../host/apache-mesos.ts';
import { writeIfDifferent, writeExecutable } from '../../../util/files.ts';
import { shellQuote } from '../../../util/shell.ts';
import { agentFolders } from '../agents/agent-mounts.ts';
import { agentLoginFile, createAgentLogin } from './agent-login.ts';
import { clusterCgroup } from '../host/cgroups.ts';
import type { LocalAgent, LocalCluster } from '../description.ts';
import type { LocalSettings } from '../settings/settings.ts';

/** Where the agents look for image archives: one `repository:tag.tar` each. */
export const imageFolder = (cluster: LocalCluster): string => join(cluster.runDir, 'mesos-images');
const pluginFolder = (cluster: LocalCluster): string => join(cluster.runDir, 'mesos-cni');
/** The parent cgroup of an agent's containers, relative to the cluster's cgroup. `mesosCgroup` is its full path. */
export const mesosGroup = (agent: LocalAgent): string => `mesos-${agent.name}`;
export const mesosCgroup = (cluster: LocalCluster, agent: LocalAgent): string => `${clusterCgroup(cluster.name)}/${mesosGroup(agent)}`;

/** Links the image archive, and writes the agents' login, the mount script and the CNI wrappers. Idempotent. */
export function prepareForMesos(cluster: LocalCluster, settings: Pick<LocalSettings, 'imagePath' | 'imageTag' | 'nodeProgram'>): void {
  const images = imageFolder(cluster);
  mkdirSync(images, { recursive: true });
  const archive = `${settings.imageTag}.tar`;
  for (const other of readdirSync(images)) if (other !== archive) rmSync(join(images, other));
  if (!existsSync(join(images, archive))) symlinkSync(settings.imagePath, join(images, archive));

  createAgentLogin(cluster.runDir);
  writeMounts(cluster);
  // Mesos passes only the CNI variables and PATH to plugins, so wrappers set the rest.
  const plugins = pluginFolder(cluster);
  mkdirSync(plugins, { recursive: true });
  for (const name of ['calico', 'calico-ipam']) {
    const script = [
      '#!/bin/sh',
      `export REGENT_NODE=${shellQuote(settings.nodeProgram)}`,
      `exec ${shellQuote(join(cluster.calicoBinDir, name))}`,
      '',
    ];
    writeExecutable(join(plugins, name), script.join('\n'));
  }
}

/**
 * Writes the script that applies three workarounds in an agent's private mount namespace.
 *
 * `executorWrapper` is bound over Mesos' executor.
 *
 * Mesos masks `/proc/sysrq-trigger` in every container with an image, and fails on a kernel that lacks the file (built without
 * MAGIC_SYSRQ). On such a kernel, a wrapper that omits this mount is bound over Mesos' launcher.
 *
 * Mesos 1.12 cannot create its launcher if cgroup v2 is mounted anywhere but `/sys/fs/cgroup`, as on a hybrid host. Such mounts are
 * removed.
 */
function writeMounts(cluster: LocalCluster): void {
  const real = join(cluster.runDir, 'mesos-launcher');
  const wrapper = join(cluster.runDir, 'mesos-containerizer');
  mkdirSync(real, { recursive: true });
  writeExecutable(wrapper, launcherWithoutSysrq(shellQuote(join(real, 'mesos-containerizer'))));
  const executor = join(cluster.runDir, 'mesos-executor');
  writeExecutable(executor, executorWrapper(shellQuote(join(real, 'mesos-executor'))));
  // The `enterMesos` script sources this file, with the agent's command line as its arguments.
  writeIfDifferent(
    join(cluster.runDir, 'mesos-mounts'),
    [
      'default_of() { "$1" --help 2>&1 | sed -n "/--launcher_dir=/,/(default:/s/.*(default: \\(.*\\)).*/\\1/p"; }',
      'launcher=${MESOS_LAUNCHER_DIR:-}',
      'for word; do case $word in',
      '  --launcher_dir=*) launcher=${word#*=} ;;',
      '  -*) ;;',
      '  *mesos-agent | *mesos-slave) launcher=${launcher:-$(default_of "$word")} ;;',
      'esac; done',
      'wrap() { mountpoint -q "$launcher/${1##*/}" || mount --bind "$1" "$launcher/${1##*/}" || exit 111; }',
      'if [ -x "$launcher/mesos-containerizer" ]; then',
      `  [ -e ${shellQuote(join(real, 'mesos-containerizer'))} ] || mount --bind "$launcher" ${shellQuote(real)} || exit 111`,
      `  wrap ${shellQuote(executor)}`,
      `  [ -e /proc/sysrq-trigger ] || wrap ${shellQuote(wrapper)}`,
      'fi',
      'for at in $(sed -n "s#^[^ ]* \\([^ ]*\\) cgroup2 .*#\\1#p" /proc/self/mounts); do',
      '  [ "$at" = /sys/fs/cgroup ] || umount "$at" || exit 111',
      'done',
      '',
    ].join('\n'),
  );
}

export interface AgentResources {
  readonly cpus: number;
  readonly memMib: number;
}

/**
 * The flags for running an external Mesos agent (Apache Mesos 1.11 or later, or clusterd) as this agent.
 *
 * @param master `host:port` or `zk://…`
 */
export function agentFlags(cluster: LocalCluster, agent: LocalAgent, master: string, { cpus, memMib }: AgentResources): readonly string[] {
  const folders = agentFolders(cluster, agent);
  return [
    `--master=${master}`,
    `--ip=${agent.address}`,
    `--advertise_ip=${agent.address}`,
    '--port=5051',
    `--hostname=${agent.name}`,
    `--work_dir=${agent.workDir}`,
    '--runtime_dir=/run/mesos',
    '--authenticate_http_readonly',
    '--authenticate_http_readwrite',
    `--http_credentials=${agentLoginFile(cluster.runDir)}`,
    `--attributes=storage:${agent.storageDir}`,
    `--resources=cpus:${cpus};mem:${memMib};disk:10000;ports:[31000-32000]`,
    ...containerizerFlags({
      cgroupVersion: hostCgroupVersion(),
      cgroupsRoot: mesosCgroup(cluster, agent),
      imageDir: imageFolder(cluster),
      imageStoreDir: folders.mesosImages,
      cniConfigDir: folders.mesosCniConfigDir,
      cniPluginsDir: pluginFolder(cluster),
      canDropCapabilities: true,
    }),
    ownResolverFlag,
  ];
}

/** The command that starts the agent in its network and mount namespaces. `mesos-agent` must be on the caller's PATH. */
export function agentCommand(cluster: LocalCluster, agent: LocalAgent, master: string, resources: AgentResources): readonly string[] {
  return [agentFolders(cluster, agent).enterMesos, 'mesos-agent', ...agentFlags(cluster, agent, master, resources)];
}

/** The command that starts an external master on this host, at an address that all agents can reach. */
export function masterCommand(cluster: LocalCluster): readonly string[] {
  const url = new URL(cluster.mesosMaster);
  return [
    'mesos-master',
    `--ip=${url.hostname}`,
    `--advertise_ip=${url.hostname}`,
    `--port=${url.port}`,
    `--hostname=${url.hostname}`,
    `--work_dir=${join(cluster.stateDir, 'mesos-master')}`,
  ];
}

export function shellLine(command: readonly string[]): string {
  return command.map(shellQuote).join(' ');
}
