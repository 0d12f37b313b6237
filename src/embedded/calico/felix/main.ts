/** The parts put together: configuration, datastore, dataplane, health, signals. */
import { hostname } from 'node:os';
import { ipMonitor, monitorChanges, nftMonitor } from '../../../change-monitor.ts';
import { createEtcdJsonClient } from '../../../clients/etcd-json.ts';
import { interpret, localSettings, mergeParameters, readLocalConfig, sameParameters } from './config.ts';
import { createDataplane, type Dataplane } from './dataplane.ts';
import { followDatastore } from './datastore.ts';
import { serveHealth } from './health.ts';
import { watchLinks } from './links.ts';
import { createLog, type Log } from './log.ts';
import type { Snapshot } from './model.ts';
import { readSnapshot, resourcesPrefix } from './read-snapshot.ts';

const configurationChanged = 129;
/** Changes that follow each other this fast are programmed together. */
const gatherMs = 5;
const firstBackoffMs = 100;
const longestBackoffMs = 5_000;

type Values = ReadonlyMap<string, unknown>;

function isDatastoreReady(values: Values): boolean {
  const information = values.get(`${resourcesPrefix}clusterinformations/default`) as { spec?: { datastoreReady?: unknown } } | undefined;
  return information?.spec?.datastoreReady === true;
}

/** Calls `apply` once at a time, never without reason: after a change, after a failure with backoff, and at long intervals in full. */
function createLoop(dataplane: Dataplane, refreshMs: number, log: Log, onApplied: () => void) {
  let wanted: Snapshot | undefined;
  let isDue = false;
  let isFullDue = false;
  let isRunning = false;
  let timer: NodeJS.Timeout | undefined;
  let atMs = Infinity;
  let backoffMs = firstBackoffMs;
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
      const againMs = await dataplane.apply(wanted, isFull);
      backoffMs = firstBackoffMs;
      onApplied();
      if (againMs !== undefined) within(againMs);
    } catch (error) {
      log('error', `cannot program the dataplane, retrying in ${backoffMs} ms: ${error instanceof Error ? error.message : String(error)}`);
      within(backoffMs);
      isFullDue ||= isFull;
      backoffMs = Math.min(backoffMs * 2, longestBackoffMs);
    }
    isRunning = false;
    if (isDue) within(gatherMs);
  };
  /** An earlier time beats a later one. */
  const within = (ms: number): void => {
    const wantedAtMs = performance.now() + ms;
    if (wantedAtMs >= atMs) return;
    clearTimeout(timer);
    atMs = wantedAtMs;
    timer = setTimeout(() => void run(), ms);
  };
  const soon = (): void => {
    isDue = true;
    if (!isRunning) within(gatherMs);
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

/** Runs until a signal or a change of configuration ends the process. @throws {Error} when the environment makes no sense */
export function runFelix(): void {
  const local = readLocalConfig(process.env, hostname());
  const settings = localSettings(local);
  const log = createLog(settings.logLevel);
  let isReady = false;
  let loop: ReturnType<typeof createLoop> | undefined;
  let dataplane: Dataplane | undefined;
  let parameters: ReadonlyMap<string, string> | undefined;
  let complaints = '';

  const links = watchLinks(log, () => {
    dataplane?.forgetLinks();
    loop?.again();
  });
  const leave = (status: number): never => {
    links.stop();
    process.exit(status);
  };
  process.on('SIGTERM', () => leave(0));
  process.on('SIGINT', () => leave(0));
  if (settings.health !== undefined)
    serveHealth(
      settings.health.host,
      settings.health.port,
      () => isReady,
      (sentence) => log('warning', sentence),
    );

  const begin = (inForce: ReadonlyMap<string, string>): void => {
    const config = interpret(inForce);
    parameters = inForce;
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
      leave(1);
    }
    const inForce = mergeParameters(local, values);
    if (parameters === undefined) begin(inForce);
    else if (!sameParameters(parameters, inForce)) {
      log('warning', 'the configuration changed; exiting for a restart');
      leave(configurationChanged);
    }
    const snapshot = readSnapshot(values);
    const complaining = snapshot.complaints.join('\n');
    if (complaining !== complaints) for (const sentence of snapshot.complaints) log('warning', sentence);
    complaints = complaining;
    loop?.update(snapshot);
  });
}
