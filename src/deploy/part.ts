/** A part is one component of a deployment, such as the infra etcd. It declares what a host needs, and the converger applies that. */
import type { Deployment, Host, Secrets } from './deployment.ts';
import type { Obstacle } from './obstacle.ts';
import type { HostPaths } from './paths.ts';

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
export interface Prerequisite {
  /** Commands or absolute paths, of which one must exist. */
  readonly anyOf: readonly string[];
  readonly problem: string;
  readonly fix: string;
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
  /** The same, for `systemctl reload`. */
  readonly reloadOn?: readonly string[];
}

export interface Resources {
  readonly files?: readonly HostFile[];
  /** Started in this order, and stopped in reverse. */
  readonly units?: readonly Unit[];
}

/** The hooks that the workstation calls by name. */
export type Hook = 'changeMembers' | 'configure' | 'followMembers';

/** Every hook may be interrupted and runs again on each deploy, so it observes before it acts. */
export interface Part {
  readonly name: string;
  /** If false, no other member is called for the host, and what the part installed there is removed. */
  readonly runsOn: (placement: Placement) => boolean;
  /** Pure. The preflight checks it. */
  readonly needs?: (placement: Placement) => Needs;
  /** Runs on the workstation. Returns secrets to add; an existing one is never replaced. */
  readonly createSecrets?: (deployment: Deployment, existing: Secrets) => Secrets | Promise<Secrets>;
  /** Changes nothing, and returns the same while the deployment is the same. */
  readonly resources: (context: PartContext) => Resources;
  /** On one established host, before the part is applied anywhere, and only while a running cluster changes its hosts. */
  readonly changeMembers?: (context: HookContext) => Promise<void>;
  /** On each host, after its files are written and before its units start. */
  readonly prepare?: (context: HookContext) => Promise<void>;
  /** On one established host, once the units have started on all hosts. Retried until it succeeds or time runs out. */
  readonly configure?: (context: HookContext) => Promise<void>;
  /** On each established host after `configure`, and only while the cluster changes its hosts. */
  readonly followMembers?: (context: HookContext) => Promise<void>;
  /** One probe on each host: `null` if healthy. Healthy includes that another host may now be stopped. */
  readonly health?: (context: HookContext) => Promise<Obstacle | null>;
  /** On a remaining host, before `leaving` is removed, which may be dead: `null` if no data or quorum is lost. */
  readonly canLose?: (context: HookContext, leaving: Host) => Promise<Obstacle | null>;
  /** After the units have stopped for good: removes mounts, links and rules. Keeps data. */
  readonly remove?: (context: HookContext) => Promise<void>;
}
