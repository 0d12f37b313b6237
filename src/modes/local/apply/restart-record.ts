/**
 * The record of an unfinished `apply` that restarts services. It is in the run folder, and the settings are saved last, so `down` or a
 * reboot cancels the change.
 */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { RegentError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import type { Readiness } from '../../../domain/monitoring/readiness.ts';
import { tryReadJson, writeDurably } from '../../../util/files.ts';
import type { KernelWaitRequest } from '../../../operations/kernel-wait.ts';
import { clusterPaths } from '../description.ts';
import type { Patch, Progress } from '../../../domain/changes/local-plan.ts';
import type { LiveChange } from './live.ts';
import type { SettingsUpdate } from './save-settings.ts';
import type { ContainerSettings } from '../../../domain/changes/changes.ts';

export interface RolloutRecord {
  /** Its generation identifies the rollout. */
  readonly to: ContainerSettings;
  /** What to save if it completes. */
  readonly update: SettingsUpdate;
  readonly wait: KernelWaitRequest;
}

export interface RestartRecord extends Progress {
  /** The changed values in the daemon's configuration. */
  readonly from: Patch;
  readonly to: Patch;
  readonly saved: Patch;
  readonly live?: LiveChange;
  /** Set if the containers must be replaced too. */
  readonly rollout?: RolloutRecord;
  /** The cluster before the change. */
  readonly previous: {
    readonly gatewayPid: number | null;
    readonly gatewayProblem: Readiness['reason'];
    readonly taskIds: readonly string[];
    /** The files of the certificate that Regent created, by path. */
    readonly tlsFiles: Readonly<Record<string, string>>;
  };
}

export const restartRecordFile = (name: string): string => join(clusterPaths(name).run, 'pending-restart.json');

export const readRestartRecord = (name: string): RestartRecord | null => tryReadJson<RestartRecord>(restartRecordFile(name));

/** `null` deletes the record. */
export function writeRestartRecord(name: string, record: RestartRecord | null): void {
  if (record === null) rmSync(restartRecordFile(name), { force: true });
  else writeDurably(restartRecordFile(name), JSON.stringify(record), 0o600);
}

/** @throws {RegentError} `REGENT_NOT_NOW` while there is a record */
export function requireNoRestart(name: string): void {
  if (existsSync(restartRecordFile(name)))
    throw new RegentError('REGENT_NOT_NOW', 'a change of the settings is in progress', {
      next: `Wait for it with ${hint('apply', name)}.`,
    });
}
