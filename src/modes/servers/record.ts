/** What every host stores about its deployment. A step is recorded before it is taken, so that any workstation can resume it. */
import { RegentError } from '../../domain/errors.ts';
import { withoutRetired } from '../../domain/settings/retired.ts';
import type { StoredCluster } from '../../ports/cluster-store.ts';
import type { Deployment } from './deployment.ts';
import { attempt } from '../../util/attempt.ts';

export const recordFormat = 1;

export interface DeploymentRecord {
  readonly format: number;
  /** Grows with each write. The highest among the hosts is the current record. */
  readonly serial: number;
  /**
   * `claimed`: some hosts may lack the record, and nothing is installed. `starting`: no user depends on the services yet. `running`:
   * restarts wait for health. `stopped`: the etcd keys are saved, and the services are being removed, or are gone.
   */
  readonly state: 'claimed' | 'starting' | 'running' | 'stopped';
  readonly deployment: Deployment;
  /** The last deployment that was applied completely, and the names of its parts. */
  readonly settled: { readonly deployment: Deployment; readonly parts: readonly string[] } | null;
  /** Indexes of the hosts that have yet to join, or to take their seat. */
  readonly joining: readonly number[];
  /** Names of the hosts that a deploy has drained. The drain ends with the stage, whether they have left or are listed again. */
  readonly drained?: readonly string[];
  /** The index that was assigned last. */
  readonly lastIndex: number;
  /** Decides which versions may follow the deployed one. */
  readonly release: { readonly formats: Readonly<Record<string, number>>; readonly etcdMinor: number };
  /** Identifies what the image was built from. Unlike its tag, this is the same on every workstation. */
  readonly imageInputs: string;
  /** An unfinished restore, with its next step. */
  readonly restore: { readonly backupId: string; readonly step: 'files' | 'secrets' | 'start' } | null;
  /** An unfinished move from GlusterFS, with its next step. From `start` on, CephFS is the share. */
  readonly move?: { readonly step: 'files' | 'start'; readonly orders?: Orders } | undefined;
}

/** The drains and the values of `scale` and `apply`, which a teardown erases from the daemon's store. */
export type Orders = Pick<StoredCluster, 'commands' | 'rollout'>;

export interface HostRecord extends DeploymentRecord {
  /** The index of the host that stores this copy. */
  readonly self: number;
}

/**
 * @param subject names the file in an error
 * @throws {RegentError} `REGENT_UNKNOWN_FORMAT` or `REGENT_RECORD_DAMAGED`
 */
export function parseRecord(text: string, subject: string): HostRecord {
  const damaged = new RegentError('REGENT_RECORD_DAMAGED', `${subject} is damaged`, {
    next: 'Delete the file. The next deploy then replaces this host as if it were empty.',
  });
  const record: Partial<HostRecord> = { ...attempt(() => JSON.parse(text) as object) };
  if (typeof record.format === 'number' && record.format > recordFormat)
    throw new RegentError('REGENT_UNKNOWN_FORMAT', `${subject} has format ${record.format}, but this release reads only ${recordFormat}`, {
      next: 'Use the newer release of Regent that wrote it.',
    });
  const hosts = record.deployment?.hosts;
  const isListed = hosts instanceof Array && hosts.some(({ index }) => index === record.self);
  if (record.format !== recordFormat || !Number.isInteger(record.serial) || !isListed) throw damaged;
  const { deployment, settled } = record as HostRecord;
  return {
    ...(record as HostRecord),
    deployment: migrated(deployment),
    settled: settled && { ...settled, deployment: migrated(settled.deployment) },
  };
}

function migrated(deployment: Deployment): Deployment {
  const { values, applied } = deployment;
  return { ...deployment, values: withoutRetired(values), ...(applied && { applied: withoutRetired(applied) }) };
}
