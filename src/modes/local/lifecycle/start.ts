/** Starts a local cluster, or completes one that is partly running, and waits until it is healthy. */
import { rmSync } from 'node:fs';
import { readMesosAccess } from '../../../adapters/mesos/access.ts';
import type { Options } from '../../../config/options.ts';
import { hiddenDestinationWarnings } from '../../../domain/egress/own-networks.ts';
import type { ClusterStatus } from '../../../domain/monitoring/status.ts';
import type { Settings } from '../../../domain/settings.ts';
import type { DataFolder } from '../../../storage/data-folders/folder.ts';
import { provideNeeds } from '../../../host/needs/needs.ts';
import type { Runtime } from '../../../host/program.ts';
import { phasesOf, Progress, type Output } from '../../../util/output.ts';
import type { Phase } from '../../../util/phase.ts';
import { keyPath, recordSize, writeConfig } from '../access/cluster-files.ts';
import { readToken } from '../access/store.ts';
import { listenAddress } from '../access/urls.ts';
import { checkDataFolders, showDataFolders } from '../agents/data-folders.ts';
import { readDescription, readFormerDescription, clusterPaths, servicesFolder, type LocalCluster } from '../description.ts';
import { retryUnanswered } from '../host/service-logs.ts';
import { isRunning, startService } from '../host/services.ts';
import { measureStalls } from '../host/stalls.ts';
import { ownNetworks } from '../network/addresses.ts';
import { notebookDirToStart } from '../notebook-dir/start.ts';
import { concludeRestore } from '../restore/start-checks.ts';
import type { LocalSettings } from '../settings/settings.ts';
import { storageToStart } from '../share/choose-folder.ts';
import { describeLeftBricks } from '../share/migration.ts';
import { storageProblems } from '../share/storage-health.ts';
import { restartMarker } from '../upgrade/record.ts';
import { awaitHealthy } from './await-healthy.ts';
import { alignBootService } from './boot-service.ts';
import { checkGivenSettings, checkMetricsPorts } from './check-settings.ts';
import { addClusterServices } from './cluster-services.ts';
import { daemonSettingsOf } from './daemon-settings.ts';
import { checkMachine } from './host-checks.ts';
import { joinMesos } from './join-mesos.ts';
import { moveShareIfDue } from './move-share.ts';
import { needsToStart } from './needs.ts';
import { planStart, savePlan, type StartPlan } from './start-plan.ts';
import { localSettings } from './start-settings.ts';
import { provisionCluster } from './up.ts';

export interface StartedCluster {
  readonly cluster: LocalCluster;
  /** The daemon's effective settings. */
  readonly settings: Settings;
  readonly status: ClusterStatus;
  /** `null` while logins are on. */
  readonly token: string | null;
}

export interface StartOptions {
  /** Runs when the share and the infra etcd are available, before a daemon starts. */
  readonly beforeDaemon?: (cluster: LocalCluster) => Promise<void>;
  /** Whether the caller is the cluster's systemd unit. */
  readonly isInitSystem?: boolean;
}

/** What the phases of one start share. */
interface Start {
  readonly plan: StartPlan;
  readonly options: Options;
  readonly output: Output;
  readonly phase: Phase;
  readonly warn: (message: string) => void;
}

/** The host's folders that the cluster uses. */
interface HostFolders extends Pick<LocalSettings, 'storage' | 'notebookDir'> {
  readonly dataFolders: readonly DataFolder[];
}

/**
 * Starts a local cluster, and waits until it is healthy.
 * @param options the parsed options of `up`
 * @throws {RegentError} `REGENT_NOT_WHOLE` if the cluster runs, but does not become healthy in time
 */
export async function startCluster(
  options: Readonly<Record<string, unknown>>,
  output: Output,
  { beforeDaemon, isInitSystem = false }: StartOptions = {},
): Promise<StartedCluster> {
  const plan = planStart(options, output);
  const start: Start = { plan, options, output, phase: phasesOf(output), warn: (message) => output.err(`regent: ${message}\n`) };
  const { name } = plan.settings;

  // Only a restore, which supplies the data before the daemon starts, may start a partly restored cluster.
  if (beforeDaemon === undefined) concludeRestore(name);
  await checkGivenSettings(plan);
  const { dataFolders, ...folders } = await prepareHost(start);
  const settings = await choosePorts(plan);

  if (!output.quiet && !output.json) output.err(`regent: cluster ${name}\n`);
  const wanted = { ...(await localSettings(plan, start.phase, start.warn)), ...folders };
  // systemd would end a long copy at its start timeout, and begin it again for ever.
  if (!isInitSystem) await moveShareIfDue(wanted, start.phase);
  const readStallMs = beginMeasuringStalls(settings);
  const cluster = await provision(start, wanted);
  await beforeDaemon?.(cluster);
  await showDataFolders(cluster, dataFolders);
  const containerizer = await awaitMesosAgents(start, cluster, settings);

  const effective = await daemonSettingsOf(cluster, settings, { containerizer, formerInspect: plan.addresses['inspect'], readStallMs });
  saveSettings(plan, effective);
  await startDaemonsAndGateway(cluster, wanted, effective);
  if (!isInitSystem) await alignBootService(name, 'start');

  const status = await awaitCluster(start, cluster);
  const token = await readTokenUnlessLogins(cluster, settings);
  await reportProblems(start, cluster, status);
  return { cluster, settings: effective, status, token };
}

/** Installs what the cluster needs, and checks the host and its folders. */
async function prepareHost({ plan, options, output, warn }: Start): Promise<HostFolders> {
  const storage = await storageToStart(plan.settings, options);
  await provideNeeds(needsToStart(plan), output);
  await checkMachine(plan.settings);
  const notebookDir = await notebookDirToStart(plan, warn);
  const dataFolders = await checkDataFolders(plan, options['config']);
  return { storage, notebookDir, dataFolders };
}

/** Returns the settings with an address on which the gateway can listen, and checks the ports for metrics. */
async function choosePorts(plan: StartPlan): Promise<Settings> {
  const settings = { ...plan.settings };
  const existing = readDescription(settings.name);
  const gatewayRuns = existing !== null && (await isRunning(servicesFolder(existing), 'gateway'));
  const isListenFixed = 'listen' in plan.explicit || plan.runningImage !== null;
  if (!gatewayRuns) settings.listen = await listenAddress(settings.listen, isListenFixed, plan.addresses['listen']);
  if (plan.runningImage === null) await checkMetricsPorts(settings);
  return settings;
}

/** Returns a function that ends the measurement and gives its result. Settings that determine the election timeout need none. */
function beginMeasuringStalls({ name, electionMs, stallMs }: Settings): () => number | undefined {
  return electionMs === 'auto' && stallMs === undefined ? measureStalls(clusterPaths(name).state) : () => stallMs;
}

/** Creates the agents, the share, Docker and the control plane, and warns about the networks that the cluster got. */
async function provision({ phase, warn }: Start, wanted: LocalSettings): Promise<LocalCluster> {
  const former = readFormerDescription(wanted.name);
  const cluster = await provisionCluster(wanted, phase, warn);
  if (former !== null && former.subnet !== cluster.subnet)
    warn(`the cluster's bridge has moved to ${cluster.subnet}, because ${former.subnet} is in use or has a destination of egress`);
  for (const warning of hiddenDestinationWarnings(wanted.destinations?.listed ?? [], ownNetworks(cluster))) warn(`warning: ${warning}`);
  return cluster;
}

/** Waits for the agents of an external Mesos, and returns the containerizer to use. */
async function awaitMesosAgents({ phase }: Start, cluster: LocalCluster, settings: Settings): Promise<Settings['containerizer']> {
  const { mesos, containerizer } = settings;
  if (mesos === undefined) return containerizer ?? 'docker';
  return phase('Mesos agents', () => joinMesos(cluster, readMesosAccess({ ...settings, mesos }), containerizer));
}

function saveSettings(plan: StartPlan, effective: Settings): void {
  savePlan({ ...plan, addresses: { listen: effective.listen, inspect: effective.inspect } }, effective);
  writeConfig(effective.name, effective);
}

async function startDaemonsAndGateway(cluster: LocalCluster, runtime: Runtime, effective: Settings): Promise<void> {
  await Promise.all(addClusterServices(cluster, runtime, effective).map((service) => startService(servicesFolder(cluster), service)));
  rmSync(restartMarker(cluster.name), { force: true });
}

async function awaitCluster({ plan, output }: Start, cluster: LocalCluster): Promise<ClusterStatus> {
  const progress = new Progress(output);
  progress.begin('cluster');
  const status = await awaitHealthy(cluster, progress);
  // The size can also be changed through the daemon's socket or the inspector.
  if (status.size !== plan.settings.nodes) recordSize(cluster.name, status.size);
  progress.end();
  return status;
}

async function readTokenUnlessLogins(cluster: LocalCluster, { logins }: Settings): Promise<string | null> {
  return logins === true ? null : retryUnanswered(cluster, () => readToken(cluster, keyPath(cluster.name)));
}

async function reportProblems({ warn }: Start, cluster: LocalCluster, status: ClusterStatus): Promise<void> {
  const leftBricks = describeLeftBricks(cluster);
  if (leftBricks !== null) warn(leftBricks);
  for (const problem of [...(await storageProblems(cluster)), ...status.waitingFor]) warn(`warning: ${problem}`);
}
