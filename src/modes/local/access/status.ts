/** The status of a local cluster: the daemon's view, and what only its host can see. */
import { createDockerEngine } from '../../../adapters/docker/engine.ts';
import { labUrlOfConfig } from '../../../daemon/lab-url.ts';
import { RegentError } from '../../../domain/errors.ts';
import { createEtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';
import { clusterPaths, servicesFolder, type LocalCluster } from '../description.ts';
import { partStates } from './part-states.ts';
import { clusterPids } from '../host/cgroups.ts';
import { daemonServices, serviceNames, servicePid } from '../host/services.ts';
import { shareOf } from '../share/share.ts';
import { storageProblems } from '../share/storage-health.ts';
import { readClusterFiles, socketPath } from './cluster-files.ts';
import type { Problem, StatusReport } from '../../../operations/status/report.ts';
import { hint } from '../../../domain/hint.ts';
import { recordedEntries } from '../../../storage/data-folders/folder.ts';
import { daysSince, oldAfterDays } from '../../../host/image/age.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import { readUpgradeRecord } from '../upgrade/record.ts';
import { runningVersion } from '../versions/running.ts';
import { freeMibAt } from '../../../util/files.ts';
import { minFreeMib } from '../../../domain/monitoring/host-health.ts';
import { succeeds } from '../../../util/attempt.ts';
import { hasLongRunQueue, isWorking } from '../../../util/progress-wait.ts';
import type { ClusterStatus } from '../../../domain/monitoring/status.ts';
import { readStatus } from './api.ts';
import { enginePings } from './docker.ts';

export async function localStatus(name: string): Promise<StatusReport> {
  const { cluster, settings } = readClusterFiles(name);
  const services = servicesFolder(cluster);
  const status = await awaitStatus(name, services);
  if (status === null) throw await explainNoDaemon(cluster, services);
  const processes = serviceNames(services).map((role) => ({ role, pid: servicePid(services, role) }));
  const share = shareOf(cluster);
  const [isDockerUp, masters, zookeeper, imageMade, replicas] = await Promise.all([
    enginePings(cluster.dockerHost, pingMs),
    partStates(cluster, 'master'),
    partStates(cluster, 'zookeeper'),
    createDockerEngine(cluster.dockerHost, pingMs)
      .imageMade(cluster.image)
      .catch(() => null),
    share.replicaStates(),
  ]);
  const warnings = await storageProblems(cluster, replicas);
  const { copies, folder, title } = share;
  const health = {
    online: replicas.filter(({ state }) => state === 'online').length,
    isRecovering: replicas.some(({ isRecovering }) => isRecovering),
    space: share.space(),
  };
  return {
    status,
    url: labUrlOfConfig(settings),
    processes,
    masters,
    zookeeper,
    imageMade,
    versions: { version: runningVersion(name), commandVersion: commandVersion(), upgradingTo: readUpgradeRecord(name)?.to },
    share: { copies, folder, ...(folder === null && { title }), ...(replicas.length > 0 && { health }) },
    data: recordedEntries(clusterPaths(name)),
    problems: [
      ...problemsOf(processes, { path: cluster.stateDir, freeMib: freeMibAt(cluster.stateDir) }, imageMade),
      ...(isDockerUp ? [] : [{ message: 'the Docker engine does not answer', fix: 'Check `./regent logs dockerd`.' }]),
      ...warnings.map((message) => ({ message })),
    ],
  };
}

/** Waits longer for a daemon that is runnable, and so only slow, than for one that is frozen. */
async function awaitStatus(name: string, services: string): Promise<ClusterStatus | null> {
  const status = await readStatus(socketPath(name));
  const pids = daemonServices(services).flatMap((daemon) => servicePid(services, daemon) ?? []);
  return status === null && (pids.some(isWorking) || hasLongRunQueue()) ? readStatus(socketPath(name), slowDaemonMs) : status;
}

export function problemsOf(
  processes: StatusReport['processes'],
  disk: { readonly path: string; readonly freeMib: number },
  imageMade: Date | null = null,
): readonly Problem[] {
  // The spare gateway runs only during an upgrade.
  const dead = processes.filter(({ role, pid }) => pid === null && role !== 'gateway-spare').map(({ role }) => role);
  return [
    ...(dead.length === 0
      ? []
      : [{ message: `not running: ${dead.join(', ')}`, fix: `Check \`./regent logs ${dead[0]}\`, then run \`./regent up\`.` }]),
    ...(disk.freeMib >= minFreeMib
      ? []
      : [
          {
            message: `only ${disk.freeMib} MiB are free on the disk of ${disk.path}`,
            fix: `Free up space: the shared storage needs ${minFreeMib} MiB.`,
          },
        ]),
    ...(imageMade === null || daysSince(imageMade) < oldAfterDays
      ? []
      : [{ message: `the node image is ${daysSince(imageMade)} days old: \`./regent image --renew\` installs Debian's updates` }]),
  ];
}

async function explainNoDaemon({ name, infraEtcd }: LocalCluster, services: string): Promise<RegentError> {
  if (clusterPids(name).length === 0)
    return new RegentError('REGENT_NO_DAEMON', `all processes of ${name} have stopped`, {
      next: `Run ${hint('up', name)} to start it again with its files and etcd keys.`,
    });
  const etcd = createEtcdJsonClient(infraEtcd, pingMs);
  if (!(await succeeds(etcd.get('/regent')))) {
    return new RegentError('REGENT_NO_DAEMON', `the daemon and the infra etcd of ${name} are not responding`, {
      next: `Check ${hint('logs infra-etcd', name)}.`,
    });
  }
  if (daemonServices(services).every((daemon) => servicePid(services, daemon) === null))
    return new RegentError('REGENT_NO_DAEMON', `the daemon of ${name} is not running`, {
      next: `Run ${hint('up', name)} to start it, or check ${hint('logs daemon', name)}.`,
    });
  return new RegentError('REGENT_NO_DAEMON', `the daemon of ${name} is running but not responding`, {
    next: `It may be starting or frozen. Try again, or check ${hint('logs daemon', name)}.`,
  });
}

const pingMs = 2_000;
const slowDaemonMs = 60_000;
