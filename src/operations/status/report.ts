/** What `status` reports. */
import type { DeploymentStatus } from '../../domain/monitoring/host-health.ts';
import type { ClusterStatus } from '../../domain/monitoring/status.ts';

export interface Problem {
  readonly message: string;
  /** The suggested fix. Absent if the message includes it. */
  readonly fix?: string;
}

export interface StatusReport {
  readonly status: ClusterStatus;
  /** Jupyter's URL, without the token. */
  readonly url: string;
  readonly processes: readonly { readonly role: string; readonly pid: number | null }[];
  /** The embedded Mesos masters and ZooKeeper servers, with the roles that they report. */
  readonly masters: readonly Role[];
  readonly zookeeper: readonly Role[];
  /** Build date of the node image; `null` if Docker does not report it. */
  readonly imageMade: Date | null;
  readonly versions?: Versions;
  readonly deployment?: DeploymentStatus;
  readonly share?: LocalShare;
  /** The entries of the setting `data`. */
  readonly data?: readonly string[];
  /** Problems of the host, which the daemon may not have noticed. */
  readonly problems: readonly Problem[];
}

/** The share of a local cluster. `folder` is `null` for replicated storage, whose engine `title` names. */
interface LocalShare {
  readonly copies: number;
  readonly folder: string | null;
  readonly title?: string;
  readonly health?: {
    readonly online: number;
    readonly isRecovering: boolean;
    readonly space: { readonly totalBytes: number; readonly freeBytes: number } | null;
  };
}

export function describeShare({ copies, folder, title, health }: LocalShare): string {
  if (folder !== null) return `${folder} (one copy, not replicated)`;
  const kind = `replicated (${title}, ${copies === 1 ? 'one copy' : `${copies} copies`} on this machine)`;
  if (health === undefined) return kind;
  const { online, isRecovering, space } = health;
  const gib = (bytes: number): string => (bytes / 1024 ** 3).toFixed(1);
  return [
    `${kind}: ${online} of ${copies} online`,
    ...(isRecovering && online === copies ? ['recovering'] : []),
    ...(space === null ? [] : [`${gib(space.freeBytes)} of ${gib(space.totalBytes)} GiB free`]),
  ].join(', ');
}

export interface Role {
  readonly role: string;
  readonly state: string;
}

/** Except with `run`, each version ends in a content hash. */
export interface Versions {
  /** What the cluster runs; `null` for a release that did not report it. */
  readonly version: string | null;
  readonly commandVersion: string;
  /** The target of an upgrade that has not finished. */
  readonly upgradingTo?: string | undefined;
}

/** What the hosts and the gateway report if no daemon responds. */
export interface StatusWithoutDaemon {
  readonly document: object;
  readonly text: string;
}
