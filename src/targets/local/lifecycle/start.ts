/** Starts a local cluster, or completes one that is partly running, and waits until it is healthy. */
import { rmSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { readMesosAccess } from '../../../adapters/mesos/access.ts';
import { createClusterStore } from '../../../adapters/store/cluster-store.ts';
import { readNotifyConfig } from '../../../adapters/notify/destinations.ts';
import { readOidcClient } from '../../../adapters/oidc-settings.ts';
import { loginKeyOf } from '../../../adapters/store/login-key.ts';
import { routeSignerOf } from '../../../adapters/store/route-key.ts';
import { MachineError, RegentError, UsageError, errorMessageOf } from '../../../domain/errors.ts';
import { metricsPorts } from '../../../domain/monitoring/metrics-ports.ts';
import { defaultMemoryMib, parseInspect, parseListen, type Settings } from '../../../domain/settings.ts';
import { withoutLogins } from '../../../domain/settings/topics/logins.ts';
import { isOperational, type ClusterStatus } from '../../../domain/monitoring/status.ts';
import { replaceFile } from '../../../util/files.ts';
import { alignBootService } from './boot-service.ts';
import { storageToStart } from '../share/choose-folder.ts';
import { shareOf } from '../share/share.ts';
import { clusterServices } from './cluster-services.ts';
import { readDescription, readFormerDescription, clusterPaths, servicesFolder, type LocalCluster } from '../description.ts';
import { checkMachine } from './host-checks.ts';
import { isPortFree } from '../../../util/ports.ts';
import { logTail, pollStartup, retryUnanswered } from '../host/service-logs.ts';
import { addService, isRunning, startService } from '../host/services.ts';
import { infraEtcdOf } from '../control-plane/infra-etcd.ts';
import { mesosCredentials } from '../control-plane/mesos-credentials.ts';
import { shareCacheOf } from '../settings/settings.ts';
import { notebookDirToStart } from '../notebook-dir/start.ts';
import { measureStalls } from '../host/stalls.ts';
import { storageProblems } from '../share/storage-health.ts';
import { provisionCluster } from './up.ts';
import { restartMarker } from '../upgrade/record.ts';
import type { Runtime } from '../../../provision/program.ts';
import { checkBackupSettings, concludeRestore } from '../restore/start-checks.ts';
import { keyPath, loginKeyPath, recordSize, socketPath, writeConfig } from '../access/cluster-files.ts';
import { phasesOf, Progress, type Output } from '../../../util/output.ts';
import { findMaster, joinMesos } from './join-mesos.ts';
import type { MergedSettings } from '../settings/merge-settings.ts';
import { hiddenDestinationWarnings } from '../../../domain/egress/own-networks.ts';
import { ownNetworks } from '../network/addresses.ts';
import { localSettings } from './start-settings.ts';
import { inspectAddress, listenAddress } from '../access/urls.ts';
import { planStart, savePlan } from './start-plan.ts';
import { hint } from '../../../domain/hint.ts';
import { makeCertificate, ownCertificate } from '../../../adapters/tls/own-certificate.ts';
import { TlsFiles } from '../../../util/tls-files.ts';
import { readStatus } from '../access/api.ts';
import { checkDataFolders, showDataFolders } from '../agents/data-folders.ts';
import { provideNeeds } from '../../../provision/needs/needs.ts';
import { needsToStart } from './needs.ts';

/** How long the cluster may take to become healthy once its infrastructure is ready. */
const healthyTimeoutMs = 120_000;
/** A status request costs the daemon several milliseconds, so frequent requests delay the start that they wait for. */
const statusIntervalMs = 200;
/** An overloaded daemon responds late, and repeating the request would only add to its work. */
const statusTimeoutMs = 30_000;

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
  const settings = { ...plan.settings };
  const warn = (message: string): void => output.err(`regent: ${message}\n`);
  const { name } = settings;
  // Only a restore, which supplies the data before the daemon starts, may start a partly restored cluster.
  if (beforeDaemon === undefined) concludeRestore(name);
  await checkGivenSettings(plan);
  const storage = await storageToStart(plan.settings, options);
  await provideNeeds(needsToStart(plan), output);
  await checkMachine(settings);
  const notebookDir = await notebookDirToStart(plan, warn);
  const dataFolders = await checkDataFolders(plan, options['config']);
  const existing = readDescription(name);
  const gatewayRuns = existing !== null && (await isRunning(servicesFolder(existing), 'gateway'));
  const isListenFixed = 'listen' in plan.explicit || plan.runningImage !== null;
  if (!gatewayRuns) settings.listen = await listenAddress(settings.listen, isListenFixed, plan.addresses['listen']);
  if (plan.runningImage === null) await checkMetricsPorts(settings);

  const progress = new Progress(output);
  const phases = phasesOf(output);
  if (!output.quiet && !output.json) output.err(`regent: cluster ${name}\n`);
  const stalls =
    settings.electionMs === 'auto' && settings.stallMs === undefined
      ? measureStalls(clusterPaths(name).state, settings.etcdFsync === 'always')
      : null;
  const wanted = { ...(await localSettings(plan, phases, warn)), notebookDir, storage };
  const former = readFormerDescription(name);
  const cluster = await provisionCluster(wanted, phases, warn);
  if (former !== null && former.subnet !== cluster.subnet)
    warn(`the cluster's bridge has moved to ${cluster.subnet}, because ${former.subnet} is in use or has a destination of egress`);
  for (const warning of hiddenDestinationWarnings(wanted.destinations?.listed ?? [], ownNetworks(cluster))) warn(`warning: ${warning}`);
  await beforeDaemon?.(cluster);
  await showDataFolders(cluster, dataFolders);
  const { mesos } = settings;
  const containerizer =
    mesos === undefined
      ? (settings.containerizer ?? 'docker')
      : await phases('Mesos agents', () => joinMesos(cluster, readMesosAccess({ ...settings, mesos }), settings.containerizer));
  const infra = infraEtcdOf(cluster, 'daemon');
  const own = mesosCredentials(cluster.runDir);
  const { bricks } = shareOf(cluster);
  const daemonSettings: Settings = {
    ...settings,
    ...(hasOwnCertificate(settings) && certificateFor(settings)),
    pool: cluster.pool,
    mesos: mesos ?? cluster.mesosMaster,
    ...(mesos === undefined && { mesosPrincipal: own.principal, mesosSecretFile: own.secretFile }),
    containerizer,
    mem: settings.mem ?? (mesos === undefined ? defaultMemoryMib(totalmem() / 1024 ** 2, settings.nodes) : undefined),
    image: cluster.image,
    network: cluster.network,
    networkPolicy: 'off',
    infraEtcd: infra.endpoints,
    infraEtcdCa: infra.ca,
    infraEtcdCert: infra.cert,
    infraEtcdKey: infra.key,
    infraEtcdLogin: infra.login,
    keyFile: keyPath(name),
    socket: socketPath(name),
    inspect: await inspectAddress(settings.inspect, plan.addresses['inspect']),
    calicoBinDir: cluster.calicoBinDir,
    // An earlier release refuses to take over a cluster with a setting that it does not know. It must do so only if the cache is on.
    shareCache: cluster.shareCache === true ? shareCacheOf(cluster) : undefined,
    egressMode: cluster.egressMode,
    notebookDir: cluster.notebookDir?.given,
    ...(settings.logins !== true && withoutLogins),
    storageBricks: bricks.length === 0 ? undefined : bricks,
    stallMs: stalls === null ? settings.stallMs : stalls(),
  };
  savePlan({ ...plan, addresses: { listen: daemonSettings.listen, inspect: daemonSettings.inspect } }, daemonSettings);
  writeConfig(name, daemonSettings);
  await Promise.all(addClusterServices(cluster, wanted, daemonSettings).map((service) => startService(servicesFolder(cluster), service)));
  rmSync(restartMarker(name), { force: true });
  if (!isInitSystem) await alignBootService(name, 'start');

  progress.begin('cluster');
  const status = await awaitHealthy(cluster, progress);
  // The size can also be changed through the daemon's socket or the inspector.
  if (status.size !== settings.nodes) recordSize(name, status.size);
  progress.end();
  const token = settings.logins === true ? null : await retryUnanswered(cluster, () => readToken(cluster, keyPath(name)));
  for (const problem of [...(await storageProblems(cluster)), ...status.waitingFor]) warn(`warning: ${problem}`);
  return { cluster, settings: daemonSettings, status, token };
}

/** Checks the settings and the files that they name, and changes nothing. */
export async function checkGivenSettings(plan: MergedSettings): Promise<void> {
  const { settings } = plan;
  checkBackupSettings(plan);
  // A saved file that has since been lost fails the notifications, but not the cluster.
  if (settings.notify !== undefined && 'notify' in plan.explicit && !('notify' in plan.inherited)) await readNotifyConfig(settings.notify);
  await checkSettings(settings);
}

/** Checks the settings' files and the machine, and changes nothing. */
export async function checkStart(settings: Settings): Promise<void> {
  await checkSettings(settings);
  await checkMachine(settings);
}

async function checkSettings(settings: Settings): Promise<void> {
  const access = readMesosAccess({ ...settings, mesos: settings.mesos ?? '' });
  readOidcClient(settings);
  const { tlsCert, tlsKey } = settings;
  if (!hasOwnCertificate(settings) && tlsCert !== undefined && tlsKey !== undefined) checkCertificate(tlsCert, tlsKey);
  if (settings.mesos !== undefined && settings.masters > 1) {
    throw new UsageError('--masters cannot be combined with --mesos', { next: 'Omit one of them, or drop a saved one with --unset.' });
  }
  if (settings.mesos === undefined && settings.containerizer === 'mesos') {
    throw new UsageError('--containerizer: the embedded Mesos supports only docker', {
      next: 'Use --containerizer docker, or your own Mesos with --mesos URL.',
    });
  }
  if (settings.mesos !== undefined) await findMaster(access);
}

async function checkMetricsPorts({ metrics, standbys }: Settings): Promise<void> {
  const ports = metricsPorts(metrics, standbys);
  if (ports === null) return;
  for (const port of [...ports.daemons, ports.gateway])
    if (!(await isPortFree(ports.address, port)))
      throw new MachineError(`--metrics: cannot listen on ${ports.address}:${port}`, { next: 'Choose another address or port.' });
}

/** The certificate of the CA that `up` created; `null` without TLS, or with the user's own certificate. */
export function authorityFileOf(settings: Settings): string | null {
  return hasOwnCertificate(settings) ? ownCertificate(certificateFolder(settings.name)).authority : null;
}

export const certificateFolder = (name: string): string => join(clusterPaths(name).state, 'tls');

/** Whether the certificate is the one that `up` creates, rather than the user's. */
export function hasOwnCertificate({ name, tls, tlsCert }: Settings): boolean {
  return tls && (tlsCert === undefined || tlsCert === ownCertificate(certificateFolder(name)).cert);
}

export function certificateFor({ name, hostNames = [], listen, inspect }: Settings): Pick<Settings, 'tlsCert' | 'tlsKey'> {
  // The wildcard address is not a name that clients connect to.
  const addresses = [parseListen(listen), parseInspect(inspect)].flatMap((to) =>
    to === null || to.address === '0.0.0.0' ? [] : [to.address],
  );
  const { cert, key } = makeCertificate(certificateFolder(name), name, [...hostNames, ...addresses]);
  return { tlsCert: cert, tlsKey: key };
}

/** Writes the services of the gateway and the daemons, and returns their names. Running services are not restarted. */
export function addClusterServices(cluster: LocalCluster, runtime: Runtime, settings: Settings, handoverFile?: string): readonly string[] {
  const access = { infraEtcd: infraEtcdOf(cluster, 'gateway'), pool: cluster.pool, signer: routeSignerOf(keyPath(cluster.name)) };
  const loginKeyFile = settings.logins === true ? loginKeyPath(cluster.name) : undefined;
  if (loginKeyFile !== undefined)
    replaceFile(loginKeyFile, loginKeyOf({ name: cluster.name, keyFile: keyPath(cluster.name) }), { mode: 0o600 });
  const services = clusterServices(runtime, { ...settings, ...access, loginKeyFile }, handoverFile);
  for (const service of services) addService(servicesFolder(cluster), cluster.logDir, service);
  return services.map(({ name }) => name);
}

async function awaitHealthy(cluster: LocalCluster, progress: Progress): Promise<ClusterStatus> {
  const beganMs = performance.now();
  const probe = async (): Promise<ClusterStatus | null> => {
    const status = await readStatus(socketPath(cluster.name), statusTimeoutMs);
    const sentence = status?.waitingFor.at(0);
    // Show only the first sentence. The rest is advice, which matters only if the wait persists.
    if (sentence !== undefined) progress.detail(sentence.split(/\. (?=[A-Z])/)[0] ?? sentence);
    return status;
  };
  const last = await pollStartup(cluster, probe, (status) => status !== null && isOperational(status), healthyTimeoutMs, statusIntervalMs);
  if (last !== null && isOperational(last)) return last;
  throw new RegentError(
    'REGENT_NOT_WHOLE',
    `the cluster is not healthy after ${Math.round((performance.now() - beganMs) / 1000)} s: ` +
      `${last?.waitingFor.at(0) ?? `the daemon is not responding${logTail(cluster, 'daemon')}`}`,
    {
      next: `Regent keeps trying. Check ${hint('status', cluster.name)} and ${hint('logs daemon', cluster.name)}.`,
    },
  );
}

/** Reads Jupyter's token from the store. Any account that can read the key file may have it. */
export async function readToken(cluster: LocalCluster, keyFile: string): Promise<string> {
  const store = createClusterStore({ endpoints: cluster.infraEtcd, clusterName: cluster.name, keyFile, readOnly: true });
  return store.secret('jupyter-token', () =>
    Promise.reject(new RegentError('REGENT_NOT_UP', 'the cluster has no token yet', { next: 'Run `./regent up`.' })),
  );
}

/**
 * Checks a TLS certificate and its key.
 * @throws {UsageError} if the user's files are unreadable or do not belong together
 */
function checkCertificate(certFile: string, keyFile: string): void {
  try {
    void new TlsFiles(certFile, keyFile);
  } catch (cause) {
    throw new UsageError(`--tls-cert, --tls-key: ${errorMessageOf(cause)}`, {
      cause,
      next: 'Pass a certificate and its private key in PEM, or let Regent create them: --tls --unset tls-cert,tls-key.',
    });
  }
}
