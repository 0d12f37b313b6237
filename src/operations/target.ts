/** What commands need from a cluster, whichever way it runs: locally (`up`), on servers (`deploy`) or on external engines (`run`). */
import type { Standby } from '../domain/monitoring/standby.ts';
import type { RepositoryAccess } from '../adapters/backup/access.ts';
import type { LoginGrant } from '../adapters/ssh/operator-login.ts';
import type { ApiClient } from '../api/client.ts';
import type { Verification } from '../api/routes/diagnostics.ts';
import type { Options } from '../config/options.ts';
import type { FaultName } from '../domain/fault-names.ts';
import type { NamedContainer } from '../domain/containers/find-container.ts';
import type { Readiness } from '../domain/monitoring/readiness.ts';
import type { Settings } from '../domain/settings.ts';
import type { Snapshot } from '../domain/etcd/snapshots.ts';
import type { Output } from '../util/output.ts';
import type { RoundSummary } from './verify/chaos/round.ts';
import type { RestoreRequest } from './backup/open-backup.ts';
import type { Finding } from '../host/checks/result.ts';
import type { ChangeRequest } from './change-request.ts';
import type { Countdown } from './deadline.ts';
import type { ApproveUpgrade, UpgradePlan } from './upgrade-plan.ts';
import type { StatusReport, StatusWithoutDaemon } from './status/report.ts';
import type { getTokens } from '../api/routes/access.ts';
import type { Infer } from '../api/schema.ts';
import type { ConfiguredSettings } from '../domain/settings/origins.ts';

/** A selected cluster, which need not be running. Creating a target contacts nothing. */
export interface Target {
  /**
   * Connects to the cluster. A local or deployed cluster is found even if its daemon is down. Any other daemon must respond, and confirm
   * the name if one was given.
   * @throws {RegentError} `REGENT_USAGE`, `REGENT_NOT_UP`, or an error of `ApiClient`
   */
  readonly connect: () => Promise<Cluster>;
  /**
   * Connects for a backup to a repository that is not the configured one, and whose credentials travel with the request.
   *
   * @param files the files that the credentials came from, by flag
   */
  readonly connectForBackup: (repository: RepositoryAccess, files: Readonly<Record<string, string>>) => Promise<Cluster>;
  /** Whether users can work. They can without a daemon, so this also asks the gateway. */
  readonly readiness: () => Promise<Readiness>;
  /** Prints logs, and resolves to the exit status. */
  readonly logs: (request: LogRequest, output: Output) => Promise<number>;
  readonly doctor: (settings: Settings, options: Options, output: Output) => Promise<readonly Finding[]>;
  /** Plans an upgrade to this command's version, and runs it if it is approved. */
  readonly upgrade: (options: Options, output: Output, approve: ApproveUpgrade) => Promise<UpgradePlan>;
  readonly restore: (request: RestoreRequest, output: Output) => Promise<void>;
  readonly stop: (request: StopRequest, output: Output) => Promise<Stopped>;
  /** Injects a fault, and resolves to the results of its rounds. @throws {UsageError} if the mode does not support that fault */
  readonly chaos: (request: ChaosRequest) => Promise<readonly RoundSummary[]>;
  /** The settings that the cluster was last started or deployed with, by flag. URLs may contain passwords. */
  readonly startSettings: () => Promise<Readonly<Record<string, string>>>;
  /** Those settings by their origin. */
  readonly configuredSettings: () => Promise<ConfiguredSettings>;
  /** The settings that apply where the command line gives none, by flag. */
  readonly savedSettings: () => Promise<Readonly<Record<string, string | undefined>>>;
}

/** A cluster that has been started. Operations that are the same in every mode use `api`. */
export interface Cluster {
  readonly name: string;
  readonly api: ApiClient;
  /** Present if the daemon at the given address stands by. */
  readonly standby?: Standby | undefined;
  /** Whether the containers are on this machine, which then has a route to them. If not, SSH is tunnelled through the API. */
  readonly hasContainerRoute: boolean;
  readonly status: (verbose: boolean) => Promise<StatusReport | StatusWithoutDaemon>;
  readonly verify: () => Promise<Verification>;
  /** The change that an `apply` command line requests. */
  readonly changeRequest: (options: Options, output: Output) => Promise<ChangeRequest>;
  /** Takes an etcd snapshot, and resolves to all snapshots, newest first. */
  readonly snapshot: (countdown: Countdown) => Promise<readonly Snapshot[]>;
  /** The agents' hostnames; `null` if they cannot be listed. */
  readonly agents: () => Promise<readonly string[] | null>;
  readonly containers: () => Promise<readonly NamedContainer[]>;
  readonly tokens: () => Promise<Infer<typeof getTokens.response>>;
  /** Jupyter's token, which is `null` while logins are on, and its URL without the token. */
  readonly jupyterLogin: () => Promise<{ readonly token: string | null; readonly url: string | undefined }>;
  readonly signSshKey: (publicKey: string, user: 'regent' | 'root') => Promise<LoginGrant>;
  /** The `host:port` of each daemon's TLS listener; `undefined` if only the active daemon knows its own. */
  readonly apiAddresses: () => Promise<readonly string[] | undefined>;
  /** Records a new size wherever the daemon's own record does not suffice. */
  readonly saveSize: (size: number) => void;
  /** How the operator restarts the daemon with an option, such as `--allow-control`. It completes a sentence. */
  readonly restartAdvice: (option: string) => string;
}

export interface LogRequest {
  /** A service; on servers also `HOST` or `HOST/SERVICE`. Default: all. */
  readonly part: string | undefined;
  readonly follow: boolean;
  readonly lines: number | undefined;
}

export interface ChaosRequest {
  readonly fault: FaultName;
  readonly count: number;
  /** Determines the targets of the faults. */
  readonly seed: number;
  /** Called before the first fault, unless the cluster is local. It rejects to cancel. `kernels` counts those of the leader. */
  readonly approve: (name: string, kernels: number) => Promise<void>;
  readonly onProgress: (message: string) => void;
  readonly onRound: (round: RoundSummary, number: number) => void;
}

export interface StopRequest {
  readonly purge: boolean;
  readonly force: boolean;
  /** Called before data is deleted, with the user's folder that a purge spares. It rejects to cancel. */
  readonly confirmPurge: (name: string, keptFolders?: readonly string[]) => Promise<void>;
}

export interface Stopped {
  readonly name: string;
  /** `false` if the cluster was not running. */
  readonly removed: boolean;
  /** The folders that are kept for the next start. */
  readonly kept: readonly string[];
  readonly snapshot: Snapshot | null;
  /** What else the operator should know, as sentences. */
  readonly notes: readonly string[];
}
