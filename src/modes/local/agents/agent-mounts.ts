/**
 * Each agent's programs get private /run, state and log folders and a private hosts file. They get no name server: none is reachable from
 * the agent, so every lookup would time out.
 *
 * A wrapper script creates a new mount namespace for each program, with the same bind mounts. No namespace therefore has to be kept alive
 * or cleaned up, and a program sees every mount that the host has when it starts.
 */
import { chmodSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { writeExecutable, writeIfDifferent } from '../../../util/files.ts';
import { command } from '../../../util/process.ts';
import type { LocalAgent, LocalCluster } from '../description.ts';
import type { Journal } from '../host/journal.ts';
import { isMountPoint } from '../host/mounts.ts';
import { createNotebookMountPoint } from '../notebook-dir/mount.ts';
import { memberDataMountOf, mountMemberData } from './member-data.ts';

export interface AgentFolders {
  /** Where the shared storage is mounted. */
  readonly share: string;
  /** A folder is mounted here first, and gets `nosuid,nodev`. `share` is a bind mount of this, so it never lacks those flags. */
  readonly rawShare: string;
  /** Script that runs its arguments in the agent's network and with Calico's private mounts. */
  readonly enterCalico: string;
  /** Like `enterCalico`, plus the private mounts of an external Mesos agent. */
  readonly enterMesos: string;
  /** Mounted as /run/mesos for an external Mesos agent. */
  readonly mesosRun: string;
  /** TMPDIR of an external Mesos agent, so that a killed agent leaves no temporary files elsewhere. */
  readonly mesosTmp: string;
  /** The image layer store of an external Mesos agent. */
  readonly mesosImages: string;
  /** Mounted as /var/run/calico for Felix and the CNI plugin. */
  readonly calicoRun: string;
  /** Felix records the endpoints that it has programmed in this folder. */
  readonly endpointStatus: string;
  /** CNI configuration of the version that a real Mesos reads. */
  readonly mesosCniConfigDir: string;
}

export function agentFolders(cluster: LocalCluster, agent: LocalAgent): AgentFolders {
  const run = join(cluster.runDir, 'agents', agent.name);
  const state = join(cluster.stateDir, 'agents', agent.name);
  const calicoRun = join(run, 'calico-run');
  return {
    share: join(agent.storageDir, 'share'),
    rawShare: join(run, 'raw-share'),
    enterCalico: join(run, 'enter-calico'),
    enterMesos: join(run, 'enter-mesos'),
    mesosRun: join(run, 'mesos-run'),
    mesosTmp: join(run, 'mesos-tmp'),
    mesosImages: join(state, 'mesos-images'),
    calicoRun,
    endpointStatus: join(calicoRun, 'endpoint-status'),
    mesosCniConfigDir: join(run, 'cni-mesos'),
  };
}

export async function createAgentFolders(cluster: LocalCluster, journal: Journal): Promise<void> {
  for (const agent of cluster.agents) {
    const run = join(cluster.runDir, 'agents', agent.name);
    const folders = agentFolders(cluster, agent);
    const lib = join(run, 'calico-lib');
    const required = [
      lib,
      folders.share,
      folders.rawShare,
      folders.endpointStatus,
      folders.mesosCniConfigDir,
      folders.mesosRun,
      folders.mesosTmp,
      folders.mesosImages,
      agent.workDir,
      agent.cniConfigDir,
    ];
    // Skip mount points: even stat fails on the mount of a dead FUSE client.
    for (const folder of required) if (!isMountPoint(folder)) mkdirSync(folder, { recursive: true });
    // Container users must traverse `storageDir`, whatever the umask. Once mounted, it is read-only. While the share is missing, their
    // access must fail instead of finding no file.
    if (!isMountPoint(agent.storageDir)) {
      chmodSync(agent.storageDir, 0o755);
      if (!isMountPoint(folders.share)) chmodSync(folders.share, 0);
    }

    const hosts = cluster.agents.map(({ name, address }) => `${address} ${name}\n`);
    writeIfDifferent(join(run, 'hosts'), `127.0.0.1 localhost\n${hosts.join('')}`);
    writeIfDifferent(join(run, 'resolv.conf'), '');
    const names = ['hosts', 'resolv.conf'].map((file): Bind => [join(run, file), `/etc/${file}`]);
    const calico: readonly Bind[] = [...names, [folders.calicoRun, '/run/calico'], [lib, '/var/lib/calico']];
    writeEnter(folders.enterCalico, agent, calico);
    if (cluster.mesos === 'external') {
      const namespaceFolder = join(run, 'mesos-namespace');
      mkdirSync(namespaceFolder, { recursive: true });
      // A bind mount keeps the namespace alive, and the kernel allows that only under a mount with private propagation.
      if (!isMountPoint(namespaceFolder)) {
        journal.note({ kind: 'mount', path: namespaceFolder });
        await command('mount', ['--bind', namespaceFolder, namespaceFolder]);
      }
      await command('mount', ['--make-private', namespaceFolder]);
      // Agents that shared /run/mesos would treat each other's containers as their own orphans, and detach them from the network.
      writePersistentEnter(
        folders.enterMesos,
        agent,
        join(namespaceFolder, 'mnt'),
        [...calico, [folders.mesosRun, '/run/mesos']],
        [`export TMPDIR=${folders.mesosTmp}`, `. ${join(cluster.runDir, 'mesos-mounts')}`],
      );
    }

    createNotebookMountPoint(cluster, agent);
    // Containers bind this folder. It needs shared propagation, so that they see the share again after a remount.
    if (!isMountPoint(agent.storageDir)) {
      mkdirSync(memberDataMountOf(agent), { recursive: true });
      journal.note({ kind: 'mount', path: agent.storageDir });
      // The folder itself is read-only: a container's root is the host's root, and could otherwise fill or misuse it.
      await command('mount', ['-o', 'bind,ro,nosuid,nodev', agent.storageDir, agent.storageDir]);
    }
    await command('mount', ['--make-shared', agent.storageDir]);
    await mountMemberData(cluster, agent);
  }
}

/** Describes the required mounts that are missing. Changes nothing. */
export function missingMounts(cluster: LocalCluster): readonly string[] {
  return cluster.agents.flatMap((agent) => [
    ...[agent.storageDir, memberDataMountOf(agent)].flatMap((path) => (isMountPoint(path) ? [] : `the mount ${path}`)).slice(0, 1),
    ...(cluster.mesos === 'external' && !isMountPoint(join(cluster.runDir, 'agents', agent.name, 'mesos-namespace'))
      ? [`the mount of ${agent.name}'s Mesos namespace`]
      : []),
  ]);
}

type Bind = readonly [from: string, to: string];

function writeEnter(path: string, agent: LocalAgent, binds: readonly Bind[]): void {
  writeExecutable(
    path,
    [
      '#!/bin/sh',
      `exec nsenter --net=${agent.netns} unshare --mount --propagation slave sh -c '`,
      ...binds.map(bindLine),
      `exec "$@"' enter "$@"`,
      '',
    ].join('\n'),
  );
}

/**
 * Like `writeEnter`, with a persistent mount namespace: a restarted Mesos agent must find the root file systems and network namespace
 * handles of its containers.
 *
 * @param namespaceFile the file that holds the mount namespace
 *
 * @param extraLines shell lines to run in the namespace. They must be idempotent and contain no single quote
 */
function writePersistentEnter(
  path: string,
  agent: LocalAgent,
  namespaceFile: string,
  binds: readonly Bind[],
  extraLines: readonly string[],
): void {
  const script = [
    '#!/bin/sh',
    `if ! nsenter --mount=${namespaceFile} true 2>/dev/null; then`,
    `  : > ${namespaceFile} && unshare --mount=${namespaceFile} --propagation slave sh -c '`,
    ...binds.map(bindLine),
    // Discard a partly set up namespace, or the next program would enter it.
    `true' || { umount ${namespaceFile}; exit 111; }`,
    'fi',
    `exec nsenter --net=${agent.netns} --mount=${namespaceFile} sh -c '`,
    // nsenter changes the working directory to /, so restore it.
    'cd "$1" && shift || exit 111',
    ...extraLines,
    `exec "$@"' enter "$PWD" "$@"`,
    '',
  ];
  writeExecutable(path, script.join('\n'));
}

/** Skips a target that does not exist, such as resolv.conf on some hosts. */
const bindLine = ([from, to]: Bind): string => `[ ! -e ${to} ] || mount --bind ${from} ${to} || exit 111`;
