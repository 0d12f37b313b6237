import type { Change, ChangePlan } from '../domain/changes/changes.ts';
import type { Fault } from '../domain/monitoring/incidents.ts';
import type { ClusterStatus } from '../domain/monitoring/status.ts';
import type { Node } from '../ports/node-shell.ts';
import type { Scrape } from '../util/metrics-registry.ts';
import type { Accounts } from './accounts.ts';
import type { ApiServer } from './api-server.ts';
import type { ClusterActor } from './cluster-logic.ts';
import type { EventLog } from './event-log.ts';
import type { FeaturePorts } from './feature-ports.ts';
import type { Inspection } from './inspector.ts';
import type { Scheduler } from './jobs/scheduler.ts';
import type { DaemonLog } from './log.ts';
import type { DaemonSettings } from './settings.ts';
import type { StoredNode } from './stored-nodes.ts';

/** What a feature can use of the daemon. */
export interface DaemonContext extends FeaturePorts, DaemonLog, EventLog, Inspection {
  readonly settings: DaemonSettings;
  readonly actor: ClusterActor;
  readonly api: ApiServer;
  readonly accounts: Accounts;
  readonly scheduler: Scheduler;
  /** The containers that have an address. */
  readonly nodes: () => readonly Node[];
  /** The containers according to the store, which is also current while the cluster is paused. */
  readonly storedNodes: () => Promise<readonly StoredNode[]>;
  readonly status: () => ClusterStatus;
  /** Adds fields to every status. */
  readonly extendStatus: (fields: (status: ClusterStatus) => Partial<ClusterStatus>) => void;
  /** The open incident, which the feature `history` records. It has no faults while none is open. */
  readonly incident: { faults: () => readonly Fault[] };
  /** Further metrics of the active daemon, by collector name. Each resolves to the function that adds its samples. */
  readonly collectors: Map<string, () => Promise<(scrape: Scrape) => void>>;
  /** Each may refuse a change by throwing, before any of it is stored. A dry run skips them. */
  readonly beforeApply: Set<(plan: ChangePlan) => void>;
  /** Awaited after `apply` has stored a change. Each resolves to warnings. */
  readonly afterApply: Set<(change: Change) => Promise<readonly string[]>>;
  /** Awaited before a teardown is confirmed to its caller. Each resolves to warnings. */
  readonly afterTearDown: Set<() => Promise<readonly string[]>>;
  /** The task ids of the containers that the disk guard last found unfit for Jupyter. */
  readonly onFullDisk: Set<string>;
  /** Runs once, when this daemon has acquired the lease. A daemon that loses it exits. Errors are logged. */
  readonly onActive: (hook: () => unknown) => void;
  /** Awaited while the lease is still renewed, which a last write may need. `isRequested` is false after a failure. Errors are logged. */
  readonly beforeStop: (hook: (isRequested: boolean) => unknown) => void;
  /** Awaited before the adapters close. Errors are logged. */
  readonly onStop: (hook: () => unknown) => void;
}

/** Runs before the statechart starts, on standby daemons too. An error stops the daemon from starting. */
export type Feature = (daemon: DaemonContext) => void | Promise<void>;
