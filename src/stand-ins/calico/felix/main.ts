/** Wires Felix together: configuration, datastore, dataplane, health and signals. */
import { hostname } from 'node:os';
import { ipMonitor, monitorChanges, nftMonitor } from '../../../util/change-monitor.ts';
import { createEtcdJsonClient } from '../../../adapters/clients/etcd-json.ts';
import { interpret, localSettings, mergeParameters, readLocalConfig, sameParameters } from './config.ts';
import { createDataplane, type Dataplane } from './dataplane.ts';
import { followDatastore } from './datastore.ts';
import { serveHealth } from './health.ts';
import { watchLinks } from './links.ts';
import { createLog, type Log } from './log.ts';
import type { Snapshot } from './model.ts';
import { readSnapshot, resourcesPrefix } from './read-snapshot.ts';

const configurationChanged = 129;
/** Changes within this interval are programmed as one batch. */
const batchDelayMs = 5;
const initialBackoffMs = 100;
const maxBackoffMs = 5_000;

type Values = ReadonlyMap<string, unknown>;

function isDatastoreReady(values: Values): boolean {
  const information = values.get(`${resourcesPrefix}clusterinformations/default`) as { spec?: { datastoreReady?: unknown } } | undefined;
  return information?.spec?.datastoreReady === true;
}

/**
 * Serializes calls of `apply`. It runs after a change, with backoff after a failure, and in full every `refreshMs` if the kernel's state
 * may have drifted.
 */
function createLoop(dataplane: Dataplane, refreshMs: number, log: Log, onApplied: () => void) {
  let wanted: Snapshot | undefined;
  let isDue = false;
  let isFullDue = false;
  let isRunning = false;
  let timer: NodeJS.Timeout | undefined;
  let atMs = Infinity;
  let backoffMs = initialBackoffMs;
  const run = async (): Promise<void> => {
    timer = undefined;
    atMs = Infinity;
    if (isRunning) isDue = true;
    if (isRunning || wanted === undefined) return;
    isRunning = true;
    const isFull = isFullDue;
    isDue = false;
    isFullDue = false;
    try {
      const delayMs = await dataplane.apply(wanted, isFull);
      backoffMs = initialBackoffMs;
      onApplied();
      if (delayMs !== undefined) schedule(delayMs);
    } catch (error) {
      log('error', `cannot program the dataplane, retrying in ${backoffMs} ms: ${error instanceof Error ? error.message : String(error)}`);
      schedule(backoffMs);
      isFullDue ||= isFull;
      backoffMs = Math.min(backoffMs * 2, maxBackoffMs);
    }
    isRunning = false;
    if (isDue) schedule(batchDelayMs);
  };
  /** Schedules a run in `ms`, unless an earlier one is already scheduled. */
  const schedule = (ms: number): void => {
    const wantedAtMs = performance.now() + ms;
    if (wantedAtMs >= atMs) return;
    clearTimeout(timer);
    atMs = wantedAtMs;
    timer = setTimeout(() => void run(), ms);
  };
  const soon = (): void => {
    isDue = true;
    if (!isRunning) schedule(batchDelayMs);
  };
  const mayHaveDrifted = monitorChanges([ipMonitor('link', 'address', 'route', 'netconf'), nftMonitor]);
  setInterval(() => {
    if (!mayHaveDrifted()) return;
    isFullDue = true;
    soon();
  }, refreshMs);
  return {
    update(snapshot: Snapshot): void {
      wanted = snapshot;
      soon();
    },
    again: soon,
  };
}

/** Runs until a signal or a configuration change exits the process. @throws {Error} if the environment is invalid */
export function runFelix(): void {
  const local = readLocalConfig(process.env, hostname());
  const settings = localSettings(local);
  const log = createLog(settings.logLevel);
  let isReady = false;
  let loop: ReturnType<typeof createLoop> | undefined;
  let dataplane: Dataplane | undefined;
  let parameters: ReadonlyMap<string, string> | undefined;
  let loggedWarnings = '';

  const links = watchLinks(log, () => {
    dataplane?.forgetLinks();
    loop?.again();
  });
  const exit = (status: number): never => {
    links.stop();
    process.exit(status);
  };
  process.on('SIGTERM', () => exit(0));
  process.on('SIGINT', () => exit(0));
  const { health } = settings;
  const warn = (message: string): void => log('warning', message);
  if (health !== undefined) serveHealth(health.host, health.port, () => isReady, warn);

  const start = (effective: ReadonlyMap<string, string>): void => {
    const config = interpret(effective);
    parameters = effective;
    dataplane = createDataplane(local.hostname, config, log);
    loop = createLoop(dataplane, config.refreshMs, log, () => {
      if (isReady) return;
      isReady = true;
      log('info', 'the dataplane is in sync with the datastore');
    });
  };

  followDatastore(createEtcdJsonClient(local.etcd), log, (values) => {
    if (!isDatastoreReady(values)) {
      if (loop === undefined) return log('warning', 'the datastore is not ready: ClusterInformation is missing or not marked ready');
      log('fatal', 'the datastore became unready; exiting for a restart');
      exit(1);
    }
    const effective = mergeParameters(local, values);
    if (parameters === undefined) start(effective);
    else if (!sameParameters(parameters, effective)) {
      log('warning', 'the configuration changed; exiting for a restart');
      exit(configurationChanged);
    }
    const snapshot = readSnapshot(values);
    const warnings = snapshot.complaints.join('\n');
    if (warnings !== loggedWarnings) snapshot.complaints.forEach(warn);
    loggedWarnings = warnings;
    loop?.update(snapshot);
  });
}
