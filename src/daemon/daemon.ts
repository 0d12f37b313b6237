/** The daemon's life cycle: builds the context, starts the features and the statechart, and stops them. */
import { infraEtcdFrom } from '../adapters/store/infra-etcd.ts';
import { routeSignerOf } from '../adapters/store/route-key.ts';
import { createEvent } from '../domain/events/catalog.ts';
import { restoreEvents, type EtcdRestore } from '../domain/etcd/snapshots.ts';
import type { ClusterStatus } from '../domain/monitoring/status.ts';
import { Accounts } from './accounts.ts';
import { openAdapters } from './adapters.ts';
import { ApiServer } from './api-server.ts';
import { createClusterActor, type ClusterActor } from './cluster-logic.ts';
import type { DaemonContext, Feature } from './context.ts';
import { createEventLog } from './event-log.ts';
import { featurePorts, fencedLoginStore } from './feature-ports.ts';
import { features, listeners } from './features.ts';
import { createInspection } from './inspector.ts';
import { Scheduler } from './jobs/scheduler.ts';
import { createLog } from './log.ts';
import { daemonSettings, type GivenSettings } from './settings.ts';
import { statusOf } from './status.ts';
import { storedNodesReader } from './stored-nodes.ts';

type Hook = () => unknown;

/** Runs until a signal, the loss of the lease or a teardown, and resolves to the exit status. */
export async function runDaemon(given: GivenSettings, extraFeatures: readonly Feature[] = []): Promise<number> {
  const settings = daemonSettings(given);
  const logging = createLog(settings);
  const { log } = logging;
  const events = createEventLog(log);
  const activeHooks: Hook[] = [];
  const stopHooks: Hook[] = [];
  const lastWrites: ((isRequested: boolean) => unknown)[] = [];
  const runOnce = (hooks: Hook[]): Promise<unknown> =>
    Promise.all(hooks.splice(0).map((hook) => Promise.try(hook).catch((err: unknown) => log.error({ err }, 'a daemon feature failed'))));
  let etcdRestore: EtcdRestore | undefined;
  const statusFields: ((status: ClusterStatus) => Partial<ClusterStatus>)[] = [() => (etcdRestore === undefined ? {} : { etcdRestore })];

  const adapters = await openAdapters(settings, () => actor.getSnapshot().context);
  const inspection = createInspection(settings, adapters, log, () => actor);
  const accounts = new Accounts(fencedLoginStore(settings, adapters.store), settings, adapters.secrets);
  const actor: ClusterActor = createClusterActor(settings, adapters, {
    inspect: inspection.inspector.inspect,
    sightings: inspection.sightings,
    report: events.emit,
    readDemotedUsers: () => accounts.demotedUsers(),
    onActive: () => {
      if (settings.standbys > 0) events.emit(createEvent('daemon.active', {}));
      void runOnce(activeHooks);
    },
    onEtcdRestored: (restore) => {
      etcdRestore = restore;
      for (const event of restoreEvents(restore)) events.emit(event);
    },
  });
  actor.on('decision', ({ type: _type, ...event }) => events.emit(event));

  const daemon: DaemonContext = {
    ...featurePorts(adapters, infraEtcdFrom(settings.infraEtcd, settings)),
    ...logging,
    ...events,
    ...inspection,
    settings,
    actor,
    api: new ApiServer(settings.name, log),
    accounts,
    scheduler: new Scheduler(actor),
    nodes: () => Object.values(daemon.facts().containers).flatMap(({ taskId, address }) => (address === null ? [] : { taskId, address })),
    storedNodes: storedNodesReader(settings),
    status: () => statusFields.reduce<ClusterStatus>((status, fields) => ({ ...status, ...fields(status) }), statusOf(daemon)),
    extendStatus: (fields) => void statusFields.push(fields),
    incident: { faults: () => [] },
    collectors: new Map(),
    beforeApply: new Set(),
    afterApply: new Set(),
    afterTearDown: new Set(),
    onFullDisk: new Set(),
    onActive: (hook) => void activeHooks.push(hook),
    beforeStop: (hook) => void lastWrites.push(hook),
    onStop: (hook) => void stopHooks.push(hook),
  };
  for (const feature of [...features, ...extraFeatures, ...listeners]) await feature(daemon);

  const exited = exitStatusOf(daemon);
  actor.start();
  log.info({ pid: process.pid, socket: settings.socket, signer: routeSignerOf(settings.keyFile) }, 'daemon started');
  const status = await exited;
  await runOnce(lastWrites.map((write) => () => write(status === 0)));
  actor.stop();
  await runOnce(stopHooks);
  await Promise.allSettled([adapters.store, adapters.shell, adapters.etcd, adapters.scheduler].map((adapter) => adapter.close()));
  log.info({ status }, 'daemon ended');
  return status;
}

function exitStatusOf({ actor, log }: DaemonContext): Promise<number> {
  return new Promise((resolve) => {
    actor.subscribe({
      error: (error) => {
        // This is a bug. Restarting from the stored state is safer than continuing.
        log.fatal({ err: error }, 'the statechart failed');
        resolve(1);
      },
      complete: () => resolve(actor.getSnapshot().hasTag('tornDown') ? 0 : 1),
    });
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => resolve(0));
  });
}
