/** Installs a local cluster's boot service, and starts and stops the cluster for it. */
import { RegentError, UsageError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { alignBootService, installBootService, requireSystemd } from './boot-service.ts';
import { readFormerDescription, readDescription, requireKnownState, clusterPaths, servicesFolder } from '../description.ts';
import { isRunning } from '../host/services.ts';
import { addCommandVersion, runningVersion } from '../versions/running.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import { versions } from '../versions/store.ts';
import { warn, type Output } from '../../../util/output.ts';

function notCreated(name: string): RegentError {
  return new RegentError('REGENT_NOT_UP', `the cluster ${name} has not been started on this machine with this release`, {
    next: `Run ${hint('up', name)} first. The service uses the settings that it saves.`,
  });
}

export async function startAtBoot(name: string): Promise<void> {
  requireSystemd(name);
  requireKnownState(name);
  const running = readDescription(name);
  const cluster = running ?? readFormerDescription(name);
  const current = versions.current(name);
  if (cluster?.isVersioned !== true || current === null) throw notCreated(name);
  if (cluster.mesos === 'external')
    throw new UsageError(`the cluster ${name} uses your own Mesos agents, which Regent cannot start at boot`, {
      next: 'Start `./regent rig up`, the agents and `./regent up` from your own units.',
    });
  // This replaces a copy that a power cut may have damaged.
  if (current.id === commandVersion()) await addCommandVersion(name);
  await installBootService(name);
  await versions.sync(current.id);
  if (running !== null) await alignBootService(name, 'start');
}

export async function startForService(name: string, output: Output): Promise<void> {
  if (readFormerDescription(name) === null) throw notCreated(name);
  const isStarted = runningVersion(name) !== null && (await isRunning(servicesFolder({ runDir: clusterPaths(name).run }), 'gateway'));
  try {
    if (!isStarted) await (await import('./start.ts')).startCluster({ name }, output, { isInitSystem: isInUnit() });
  } catch (error) {
    // The daemon keeps repairing the cluster, and a failed unit would not be stopped at shutdown.
    if (!(error instanceof RegentError && error.code === 'REGENT_NOT_WHOLE')) throw error;
    warn(output, error.message);
  }
}

export async function stopForService(name: string, output: Output): Promise<void> {
  if (readDescription(name) !== null) await (await import('./stop.ts')).stopCluster(name, { isShutdown: isInUnit() }, output);
}

/** Whether the systemd unit runs this command. If so, it must not call systemctl on the unit, which would deadlock. */
const isInUnit = (): boolean => process.env['IN_REGENT_UNIT'] === '1';
