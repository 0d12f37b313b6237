import type { DeployedCluster } from '../../hosts/site/deployed-cluster.ts';
import type { JupyterClient } from '../../hosts/site/jupyter-client.ts';
import type { Site } from '../../hosts/site/site.ts';
import type { Experience, User } from '../../hosts/site/user.ts';

/** The services of a replica, in the order in which they start. */
export const storageUnits: readonly string[] = ['ceph-mon', 'ceph-osd', 'ceph-mds', 'storage-keeper'];

export interface Stage {
  readonly site: Site;
  readonly cluster: DeployedCluster;
  readonly client: JupyterClient;
  readonly user: User;
  readonly seed: number;
  /** The number of consecutive seeds for `storage` and `partition`. */
  readonly seedCount: number;
  readonly faultCount: number;
  readonly upgradeCount: number;
  readonly log: (message: string) => void;
}

/** Starts and ends with three running servers. The user works throughout, and `verify` follows. */
export interface Scenario {
  /** Whether every host also changes and reads files, which the file model checks. */
  readonly checksFiles?: boolean;
  run(stage: Stage): Promise<void>;
  check?(experience: Experience): void;
}
