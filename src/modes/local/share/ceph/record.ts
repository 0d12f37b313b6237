/** What the state folder keeps about a local CephFS, and the checks that precede its start. */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { release } from 'node:os';
import { join } from 'node:path';
import { MachineError, UsageError } from '../../../../domain/errors.ts';
import { hint } from '../../../../domain/hint.ts';
import type { Settings } from '../../../../domain/settings.ts';
import { diskMib } from '../../../../host/needs/cluster-host.ts';
import { replicaCount } from '../../../../storage/ceph/host.ts';
import { createKeys, type CephKeys } from '../../../../storage/ceph/keys.ts';
import { kernelProblem, storeMibFor } from '../../../../storage/ceph/needs.ts';
import { existingParent, freeMibAt, tryRead, tryReadJson, writeDurably } from '../../../../util/files.ts';
import { clusterPaths } from '../../description.ts';

export interface CephRecord {
  readonly id: string;
  readonly keys: CephKeys;
  readonly storeMib: number;
  /** From then on, missing stores mean that the files are elsewhere. */
  readonly hasFileSystem: boolean;
}

export const cephRecordFile = (stateDir: string): string => join(stateDir, 'ceph.json');
export const replicaFolder = (stateDir: string, replica: number): string => join(stateDir, 'agents', `agent${replica + 1}`, 'ceph');

export const readCephRecord = (stateDir: string): CephRecord | null => tryReadJson(cephRecordFile(stateDir));

export function writeCephRecord(stateDir: string, record: CephRecord): void {
  writeDurably(cephRecordFile(stateDir), `${JSON.stringify(record)}\n`, 0o600);
}

/**
 * Returns the record with which the cluster would start, and changes nothing.
 * @throws {UsageError} if the settings do not suit CephFS
 * @throws {MachineError} if the kernel is too old, the stores do not fit, or the cluster's data is missing
 */
export function planCeph({ name, agents, storageSize }: Pick<Settings, 'name' | 'agents' | 'storageSize'>): CephRecord {
  const { state } = clusterPaths(name);
  const record = readCephRecord(state);
  const orFolder = record === null ? ', or omit --storage to keep the files in a folder' : '';
  if (agents < replicaCount)
    throw new UsageError(`--agents: replicated storage needs ${replicaCount} agents, not ${agents}`, {
      next: `Use --agents ${replicaCount} or more${orFolder}.`,
    });
  const problem = kernelProblem(release());
  if (problem !== null) throw new MachineError(problem.message, { next: problem.fix });

  const sizesMib = Array.from({ length: replicaCount }, (_, k) => Number(tryRead(join(replicaFolder(state, k), 'osd/size')) ?? 0));
  const stores = sizesMib.filter((mib) => mib > 0).length;
  const next = `Mount the disk, or put the files back. If they are lost, run ${hint('down --purge', name)} and restore a backup.`;
  if (record === null && (stores > 0 || existsSync(cephRecordFile(state))))
    throw new MachineError(`the keys of the replicated storage, "${cephRecordFile(state)}", are missing or damaged`, { next });
  // One lost replica is copied from the others.
  if (record?.hasFileSystem === true && stores < replicaCount - 1)
    throw new MachineError(`${replicaCount - stores} of ${replicaCount} storage replicas are missing in "${state}/agents"`, { next });

  const disk = existingParent(join(state, 'agents'));
  const storeMib = storeMibFor(storageSize, stores === 0 ? undefined : record?.storeMib, { freeMib: freeMibAt(disk) / replicaCount });
  const growthMib = sizesMib.reduce((sum, mib) => sum + storeMib - mib, 0);
  const missingMib = growthMib + diskMib - freeMibAt(disk);
  // A cluster that needs no new store must start on a full disk.
  if ((stores < replicaCount || storeMib !== record?.storeMib) && missingMib > 0)
    throw new MachineError(`${replicaCount} stores of ${storeMib} MiB need ${missingMib} MiB more free space on the disk of "${disk}"`, {
      next: `Free that space, or pass a smaller --storage-size${orFolder}.`,
    });
  return { ...(record ?? { id: randomUUID(), keys: createKeys(), hasFileSystem: false }), storeMib };
}
