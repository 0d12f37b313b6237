/** What cluster.yaml and this workstation ask for, and which of it may differ from the record. */
import { RegentError, UsageError } from '../../../domain/errors.ts';
import type { NotebookPackages } from '../../../host/image/image.ts';
import type { Deployment, Secrets } from '../deployment.ts';
import type { DeploymentRecord } from '../record.ts';
import type { Artifact } from '../server.ts';

export interface Target extends Pick<DeploymentRecord, 'release' | 'imageInputs'> {
  readonly deployment: Omit<Deployment, 'hosts' | 'departed'>;
  /** Secrets from this workstation. They replace stored secrets of the same name. */
  readonly secrets: Secrets;
  /** What the deployer runs from, in the order of upload. */
  readonly program: readonly Artifact[];
  /** etcd, the node image, Ceph and the engines. */
  readonly artifacts: readonly Artifact[];
  /** What to build the image from if no machine has it; `null` for the user's own image. */
  readonly packages: NotebookPackages | null;
  /** Builds etcd and the image. Absent if the workstation cannot, so that a host must. */
  readonly buildHere?: (() => Promise<{ readonly tag: string; readonly artifacts: readonly Artifact[] }>) | undefined;
  readonly buildCephHere?: (() => Promise<Artifact>) | undefined;
}

export interface BackupSource {
  readonly id: string;
  /** The daemon's secrets. */
  readonly secrets: Secrets;
  /** Throws at the end if the checksum is wrong. */
  readonly readArchive: () => AsyncIterable<Buffer>;
}

type Aspects = (deployment: Target['deployment']) => Readonly<Record<string, string | number>>;

/** Settings that can never change, because the stored data depends on them. */
const permanent: Aspects = ({ meshNetwork, pool, values }) => ({
  'mesh-network': meshNetwork,
  pool,
  storage: values['storage'] ?? "Regent's own",
  'infra-etcd': 'infra-etcd' in values ? "the site's" : "Regent's own",
});

/** Settings that can change only while the cluster is stopped, because hosts with different values cannot work together. */
const clusterWide: Aspects = ({ ports, mesos, calico, values }) => ({
  'mesh-port': ports.mesh,
  'mesos-engine': mesos.kind,
  'calico-engine': calico.kind,
  'calico-encapsulation': values['calico-encapsulation'] ?? 'none',
  zookeeper: 'zookeeper' in values ? "the site's" : "Regent's own",
});

/** @throws {UsageError} if a setting cannot change in the cluster's state */
export function requireChangeable(record: DeploymentRecord, { deployment }: Target): void {
  const check = (aspects: Aspects, next: string): void => {
    const before = aspects(record.deployment);
    for (const [flag, value] of Object.entries(aspects(deployment)))
      if (value !== before[flag]) throw new UsageError(`cannot change ${flag} from ${before[flag]} to ${value}`, { next });
  };
  check(permanent, 'Keep the old value. To change it, take a backup, run `./regent undeploy FILE --purge`, and restore the backup.');
  if (record.state !== 'stopped') check(clusterWide, 'Run `./regent undeploy FILE` first. It keeps the data.');
}

/** @throws {RegentError} `REGENT_CLUSTER_EXISTS` or `REGENT_RESTORE_UNFINISHED` unless the command continues what the record began */
export function requireSameRestore({ restore, deployment }: DeploymentRecord, backup: BackupSource | undefined): void {
  if (restore?.backupId === backup?.id) return;
  if (restore === null)
    throw new RegentError('REGENT_CLUSTER_EXISTS', `these hosts already have the cluster ${deployment.name}`, {
      next: 'A restore overwrites nothing. Use empty servers, or delete that cluster with `./regent undeploy FILE --purge`.',
    });
  throw new RegentError('REGENT_RESTORE_UNFINISHED', `the restore of the backup ${restore.backupId} is unfinished`, {
    next: 'Repeat the restore command with that id, or discard it with `./regent undeploy FILE --purge`.',
  });
}
