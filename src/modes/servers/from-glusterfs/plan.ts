/**
 * Plans the move of the share from GlusterFS, which releases up to 0.8.0 deployed, to CephFS. The bricks are the share until the record
 * says that their copy is compared. No daemon runs in between, and no step deletes a brick.
 */
import { join } from 'node:path';
import type { Problem } from '../../../host/checks/result.ts';
import { leastStoreMibFor } from '../../../storage/ceph/needs.ts';
import { bricksNeeded, readerPrograms } from '../../../storage/glusterfs.ts';
import { controlHostCount, controlHosts, type Deployment, type Host } from '../deployment.ts';
import type { Package } from '../part.ts';
import { hasOwnStorage } from '../parts/host-storage.ts';
import type { HostPaths } from '../paths.ts';
import type { Fleet } from '../plan/fleet.ts';
import type { DeploymentRecord } from '../record.ts';
import { inParallel } from '../server.ts';

export interface ShareMove {
  /** The hosts whose bricks are intact. */
  readonly hosts: readonly Host[];
  readonly filesMib: number;
  readonly files: number;
}

/** To stop and start the cluster, and to copy and compare the files. Measured on three hosts that share two cores and a disk. */
const downtimeMs = { fixed: 145_000, perFile: 55, perMib: 100 };

const glusterFolder = ({ data }: HostPaths): string => join(data, 'glusterfs');
export const brickFolder = (paths: HostPaths): string => join(glusterFolder(paths), 'brick/data');

/** Whether the hosts may still have the services of GlusterFS. */
export const usesGlusterfs = (record: DeploymentRecord | null): boolean =>
  record !== null && hasOwnStorage(record.deployment) && record.deployment.ceph === undefined;

const isOnBricks = (record: DeploymentRecord | null): boolean => usesGlusterfs(record) || record?.move?.step === 'files';

/** Measures the bricks. Resolves to `null` unless they are the share. */
export async function surveyBricks({ record, listed, unlisted }: Fleet, paths: HostPaths): Promise<ShareMove | null> {
  if (record === null || !isOnBricks(record)) return null;
  const measured = await inParallel(controlHosts(record.deployment), async (host) => {
    // A host that is still joining is dropped if it is no longer listed.
    const candidates = record.joining.includes(host.index) ? listed : [...listed, ...unlisted];
    const own = candidates.find(({ facts }) => facts.record?.deployment.id === record.deployment.id && facts.record.self === host.index);
    const size = await own?.server.measureBrick(brickFolder(paths));
    return size == null ? [] : [{ host, ...size }];
  });
  const bricks = measured.flat();
  const most = (key: 'mib' | 'files'): number => Math.max(0, ...bricks.map((brick) => brick[key]));
  return { hosts: bricks.map(({ host }) => host), filesMib: most('mib'), files: most('files') };
}

export const readerPackages = (move: ShareMove | null, index: number): readonly Package[] =>
  move?.hosts.some((host) => host.index === index) === true
    ? Object.entries(readerPrograms).map(([provides, name]) => ({ name, provides }))
    : [];

export function moveProblems({ hosts, filesMib }: ShareMove, { ceph }: Deployment, paths: HostPaths): readonly Problem[] {
  const problems: Problem[] = [];
  if (hosts.length < bricksNeeded(controlHostCount))
    problems.push({
      message: `${hosts.length} of the control hosts have the GlusterFS brick ${brickFolder(paths)}, but moving the files takes 2`,
      fix: 'Mount its disk, or put it back. If the files are lost, run `./regent undeploy FILE --purge`, and restore a backup.',
    });
  if (ceph !== undefined && ceph.storeMib < leastStoreMibFor(filesMib))
    problems.push({
      message: `the share has ${filesMib} MiB of files, which do not fit into a store of ${ceph.storeMib} MiB`,
      fix: `Set storage-size to at least ${Math.ceil(leastStoreMibFor(filesMib) / 1_024)}G.`,
    });
  return problems;
}

export function describeMove(
  { files, filesMib }: ShareMove,
  { state }: DeploymentRecord,
  { ceph }: Pick<Deployment, 'ceph'>,
): readonly string[] {
  const minutes = Math.ceil((downtimeMs.fixed + files * downtimeMs.perFile + filesMib * downtimeMs.perMib) / 60_000);
  const duration = minutes < 120 ? `${minutes} minutes` : `${Math.round(minutes / 60)} hours`;
  return [
    ...(state === 'running'
      ? ["wait for busy kernels and running jobs, then save the kernels' variables", 'save the etcd keys and stop the cluster']
      : []),
    `create CephFS, with a store of ${ceph?.storeMib} MiB on each control host`,
    `copy ${files} files (${filesMib} MiB) from GlusterFS to CephFS, and compare them`,
    `start the cluster on CephFS; Jupyter is down for about ${duration}`,
  ];
}

export const leftBricksNote = (paths: HostPaths): string =>
  'The share has moved to CephFS. Its GlusterFS bricks are kept, but no longer used. ' +
  `Once you have checked your files, remove them on each control host with: rm -rf ${glusterFolder(paths)}`;
