/** Stops a local cluster's daemons, and has them tear down the framework. */
import { join } from 'node:path';
import { RegentError } from '../../../domain/errors.ts';
import { tryCommand } from '../../../util/process.ts';
import { servicesFolder, type RigDescription } from '../description.ts';
import { daemonServices, servicePid, startService, stopService } from '../services.ts';
import { readConfig, socketPath } from '../access/cluster-files.ts';
import { readStatus, tearDown } from '../access/daemon-client.ts';
import { awaitTearDownReady, endFramework, type RunningDaemon } from '../../operations/end-framework.ts';
import { openReadOnlyStore } from '../access/store.ts';

/** How long to wait for a daemon to subscribe, if it has just started or has lost its connection to Mesos. */
const subscribeTimeoutMs = 30_000;

export async function stopDaemons(rig: RigDescription): Promise<void> {
  const services = servicesFolder(rig);
  await Promise.all(daemonServices(services).map((daemon) => stopService(services, daemon)));
}

export async function startDaemons(rig: RigDescription): Promise<void> {
  const services = servicesFolder(rig);
  await Promise.all(daemonServices(services).map((daemon) => startService(services, daemon)));
}

/**
 * Checks that `leaveMesos` can succeed, before anything is stopped.
 *
 * @throws {RegentError} `REGENT_FRAMEWORK_LEFT`
 */
export async function requireMesosReachable(rig: RigDescription): Promise<void> {
  const frameworkId = await externalFramework(rig);
  if (frameworkId === null) return;
  await startDaemons(rig);
  const obstacle = await awaitTearDownReady(daemonOf(rig), subscribeTimeoutMs);
  if (obstacle !== null) throw frameworkLeft(rig, frameworkId, obstacle);
}

/**
 * Tears down the framework in an external Mesos, which would otherwise keep it for its failover timeout, a week. The embedded Mesos stops
 * with the cluster and needs no teardown.
 *
 * @throws {RegentError} `REGENT_FRAMEWORK_LEFT`, unless forced
 */
export async function leaveMesos(rig: RigDescription, force: boolean): Promise<void> {
  const frameworkId = await externalFramework(rig);
  if (frameworkId === null) return;
  await runOneDaemonOnce(rig);
  const ending = await endFramework(daemonOf(rig), subscribeTimeoutMs);
  if (ending.kind === 'ended' || force) return;
  if (ending.kind === 'notTold') await startDaemons(rig);
  throw frameworkLeft(rig, frameworkId, ending.why);
}

/**
 * Leaves one daemon running, without automatic restart. One that restarted or took over after the teardown would relaunch the containers.
 */
async function runOneDaemonOnce(rig: RigDescription): Promise<void> {
  const services = servicesFolder(rig);
  const daemons = daemonServices(services);
  const activePid = daemons.length > 1 ? (await readStatus(socketPath(rig.name)))?.pid : undefined;
  const kept = daemons.find((daemon) => servicePid(services, daemon) === activePid) ?? daemons[0];
  await Promise.all(daemons.filter((daemon) => daemon !== kept).map((daemon) => stopService(services, daemon)));
  // This also starts a daemon that is not running (sv(8)).
  if (kept !== undefined) await tryCommand('sv', ['once', join(services, kept)]);
}

function daemonOf({ name }: RigDescription): RunningDaemon {
  return { status: () => readStatus(socketPath(name)), tearDown: () => tearDown(socketPath(name)) };
}

/** The id of the framework in an external Mesos; `null` if there is none, or a placeholder if the store does not respond. */
async function externalFramework(rig: RigDescription): Promise<string | null> {
  if (rig.mesos !== 'external' || readConfig(rig.name) === null) return null;
  try {
    return (await openReadOnlyStore(rig).load()).frameworkId;
  } catch {
    return '(its id is in the infra etcd, which does not answer)';
  }
}

function frameworkLeft(rig: RigDescription, frameworkId: string, reason: string): RegentError {
  const masters = readConfig(rig.name)?.['mesos'] ?? rig.mesosMaster;
  return new RegentError(
    'REGENT_FRAMEWORK_LEFT',
    `cannot remove the framework ${frameworkId} of ${rig.name} from the Mesos at ${masters}: ${reason}`,
    {
      next:
        'Nothing was removed. Check that the masters are reachable, then repeat the command. ' +
        'Or add --force, and remove the framework yourself: ' +
        `POST /teardown with frameworkId=${frameworkId}.`,
    },
  );
}
