/** A part is one component of a deployment, such as the infra etcd. It declares what a host needs, and the converger applies that. */
import type { Deployment, Host, Secrets } from './deployment.ts';
import type { Obstacle } from '../../domain/monitoring/obstacle.ts';
import type { HostPaths } from './paths.ts';
import type { Problem } from '../../host/checks/result.ts';

export interface Placement {
  readonly deployment: Deployment;
  readonly host: Host;
  readonly paths: HostPaths;
}

export interface PartContext extends Placement {
  readonly secrets: Secrets;
}

export interface RunOptions {
  readonly input?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Default: one minute. */
  readonly timeoutMs?: number;
}

/** Hooks run as root on `host`. */
export interface HookContext extends PartContext {
  /** Returns standard output. Rejects with standard error unless the exit status is 0. */
  readonly run: (program: string, args: readonly string[], options?: RunOptions) => Promise<string>;
  /** Reports a change to the operator. A hook that changes nothing reports nothing. */
  readonly report: (change: string) => void;
}

export interface Package {
  readonly name: string;
  /** A command or an absolute path. If it exists, the package is not installed. */
  readonly provides: string;
}

export interface Port {
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
  /** The address that is bound. Default: all. */
  readonly address?: string;
}

/** Something that Regent cannot install. */
export interface Prerequisite extends Problem {
  /** Commands or absolute paths, of which one must exist. */
  readonly anyOf: readonly string[];
  /** It is not required again on a host that already runs with it, so that its outage blocks no upgrade or repair. */
  readonly isCheckedOnce?: true;
}

export interface Needs {
  readonly packages?: readonly Package[];
  readonly ports?: readonly Port[];
  readonly prerequisites?: readonly Prerequisite[];
}

export interface HostFile {
  readonly path: string;
  readonly content: string | Uint8Array;
  /** Default: 0o600. Missing parent folders get 0o755. */
  readonly mode?: number;
}

export interface Unit {
  /** With its suffix; see `unitName`. */
  readonly name: string;
  /** A unit with `WantedBy=` is enabled and kept active. Any other is only installed. */
  readonly text: string;
  /** The unit restarts when its text or one of these changes. The path of a file of this part stands for the file's content. */
  readonly restartOn?: readonly string[];
  /** Like `restartOn`, but triggers `systemctl reload`. */
  readonly reloadOn?: readonly string[];
}

export interface Resources {
  readonly files?: readonly HostFile[];
  /** Started in this order, and stopped in reverse. */
  readonly units?: readonly Unit[];
}

/** The hooks that the workstation calls by name. */
export type Hook = 'check' | 'changeMembers' | 'configure' | 'followMembers';

/** Every hook may be interrupted and runs again on each deploy, so it observes before it acts. */
export interface Part {
  readonly name: string;
  /**
   * Whether applying it slows the host, even without a restart. A running cluster then gets it on one host at a time, so applying it must
   * not wait for another host.
   */
  readonly isHeavy?: boolean;
  /** Whether the established hosts must know a joining one before it starts. They then get the part first, without waiting for health. */
  readonly admitsFirst?: boolean;
  /** Whether the part belongs on this host. If not, none of its hooks runs there, and what it installed is removed. */
  readonly runsOn: (placement: Placement) => boolean;
  /** The packages, ports and prerequisites for the preflight to check. Must be pure. */
  readonly needs?: (placement: Placement) => Needs;
  /** Returns secrets to add; an existing one is never replaced. Runs on the workstation. */
  readonly createSecrets?: (deployment: Deployment, existing: Secrets) => Secrets | Promise<Secrets>;
  /** Returns the secrets that the part needs on a host that only runs containers. Such a host gets no others. Runs on the workstation. */
  readonly workerSecrets?: (host: Host, secrets: Secrets) => Secrets;
  /** The part's files and units. Must have no side effects, and return the same result for the same deployment. */
  readonly resources: (context: PartContext) => Resources;
  /** Runs on each host as soon as it has Regent's program, before any service changes. Throws if the part cannot work there. */
  readonly check?: (context: HookContext) => Promise<void>;
  /** Runs on one established host before the part is applied anywhere, and only while a running cluster changes its hosts. */
  readonly changeMembers?: (context: HookContext) => Promise<void>;
  /** Runs on each host, after the part's files are written and before its units start. */
  readonly prepare?: (context: HookContext) => Promise<void>;
  /** Runs on one established host, once the units have started on all hosts. It is retried until it succeeds or times out. */
  readonly configure?: (context: HookContext) => Promise<void>;
  /** Runs on each established host after `configure`, and only while the cluster changes its hosts. */
  readonly followMembers?: (context: HookContext) => Promise<void>;
  /** Probes the part on one host. Returns `null` if it is healthy, which must imply that another host can safely be stopped. */
  readonly health?: (context: HookContext) => Promise<Obstacle | null>;
  /**
   * Returns what prevents the removal of `leaving`, which may be dead; `null` if no data or quorum would be lost. Runs on each remaining
   * host.
   */
  readonly canLose?: (context: HookContext, leaving: Host) => Promise<Obstacle | null>;
  /** Removes the part's mounts, links and rules after its units have been stopped. Keeps data. */
  readonly remove?: (context: HookContext) => Promise<void>;
}
