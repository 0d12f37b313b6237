/** Stops a local cluster's daemons, and has them tear down the framework. */
import { join } from 'node:path';
import { RegentError } from '../../../domain/errors.ts';
import { tryCommand } from '../../../util/process.ts';
import { servicesFolder, type LocalCluster } from '../description.ts';
import { daemonServices, servicePid, startService, stopService } from '../host/services.ts';
import { readConfig, socketPath } from '../access/cluster-files.ts';
import { awaitTearDownReady, tearDownFramework, type RunningDaemon } from '../../../operations/tear-down.ts';
import { openReadOnlyStore } from '../access/store.ts';
import { readStatus, tearDown } from '../access/api.ts';

/** How long to wait for a daemon to subscribe, if it has just started or has lost its connection to Mesos. */
const subscribeTimeoutMs = 30_000;

export async function stopDaemons(cluster: LocalCluster): Promise<void> {
  const services = servicesFolder(cluster);
  await Promise.all(daemonServices(services).map((daemon) => stopService(services, daemon)));
}

export async function startDaemons(cluster: LocalCluster): Promise<void> {
  const services = servicesFolder(cluster);
  await Promise.all(daemonServices(services).map((daemon) => startService(services, daemon)));
}

/**
 * Checks that `leaveMesos` can succeed, before anything is stopped.
 *
 * @throws {RegentError} `REGENT_FRAMEWORK_LEFT`
 */
export async function requireMesosReachable(cluster: LocalCluster): Promise<void> {
  const frameworkId = await externalFramework(cluster);
  if (frameworkId === null) return;
  await startDaemons(cluster);
  const obstacle = await awaitTearDownReady(daemonOf(cluster), subscribeTimeoutMs);
  if (obstacle !== null) throw frameworkLeft(cluster, frameworkId, obstacle);
}

/**
 * Tears down the framework in an external Mesos, which would otherwise keep it for its failover timeout of years. The embedded Mesos stops
 * with the cluster and needs no teardown.
 *
 * @throws {RegentError} `REGENT_FRAMEWORK_LEFT`, unless forced
 */
export async function leaveMesos(cluster: LocalCluster, force: boolean): Promise<void> {
  const frameworkId = await externalFramework(cluster);
  if (frameworkId === null) return;
  await runOneDaemonOnce(cluster);
  const ending = await tearDownFramework(daemonOf(cluster), subscribeTimeoutMs);
  if (ending.kind === 'ended' || force) return;
  if (ending.kind === 'notTold') await startDaemons(cluster);
  throw frameworkLeft(cluster, frameworkId, ending.why);
}

/**
 * Leaves one daemon running, without automatic restart. One that restarted or took over after the teardown would relaunch the containers.
 */
async function runOneDaemonOnce(cluster: LocalCluster): Promise<void> {
  const services = servicesFolder(cluster);
  const daemons = daemonServices(services);
  const activePid = daemons.length > 1 ? (await readStatus(socketPath(cluster.name)))?.pid : undefined;
  const kept = daemons.find((daemon) => servicePid(services, daemon) === activePid) ?? daemons[0];
  await Promise.all(daemons.filter((daemon) => daemon !== kept).map((daemon) => stopService(services, daemon)));
  // This also starts a daemon that is not running (sv(8)).
  if (kept !== undefined) await tryCommand('sv', ['once', join(services, kept)]);
}

function daemonOf({ name }: LocalCluster): RunningDaemon {
  return { status: () => readStatus(socketPath(name)), tearDown: () => tearDown(socketPath(name)) };
}

/** The id of the framework in an external Mesos; `null` if there is none, or a placeholder if the store does not respond. */
async function externalFramework(cluster: LocalCluster): Promise<string | null> {
  if (cluster.mesos !== 'external' || readConfig(cluster.name) === null) return null;
  try {
    return (await openReadOnlyStore(cluster).load()).frameworkId;
  } catch {
    return '(its id is in the infra etcd, which does not answer)';
  }
}

function frameworkLeft(cluster: LocalCluster, frameworkId: string, reason: string): RegentError {
  const masters = readConfig(cluster.name)?.['mesos'] ?? cluster.mesosMaster;
  return new RegentError(
    'REGENT_FRAMEWORK_LEFT',
    `cannot remove the framework ${frameworkId} of ${cluster.name} from the Mesos at ${masters}: ${reason}`,
    {
      next:
        'Nothing was removed. Check that the masters are reachable, then repeat the command. ' +
        'Or add --force, and remove the framework yourself: ' +
        `POST /teardown with frameworkId=${frameworkId}.`,
    },
  );
}
