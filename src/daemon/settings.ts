import { defaultSocketPath } from '../api/socket-path.ts';
import { UsageError } from '../domain/errors.ts';
import type { StoredCommands } from '../domain/changes/operator-commands.ts';
import type { Settings } from '../domain/settings.ts';
import type { DeployedSettings } from '../adapters/backup/host-files.ts';

type RequiredKey = 'infraEtcd' | 'keyFile' | 'mesos' | 'network' | 'image' | 'socket';

export interface GivenSettings extends Settings {
  /** The inspector listens on loopback and is reached through the API, so the gateway's certificate would not match its address. */
  readonly isInspectorTunnelled?: boolean;
  /** Whether jobs prefer Jupyter's container, because a failure can make another host read old files. */
  readonly keepsJobsWithJupyter?: boolean;
  /** Whether a lease that expires during an overload is acquired again. Under `run`, the operator's supervisor expects an exit. */
  readonly mayRegainLease?: boolean;
  /** On servers, the hostname of this host's agent, whether or not it runs one. */
  readonly ownAgent?: string;
  /** Reads the current deployment on servers. */
  readonly readDeployed?: () => DeployedSettings;
}

export type DaemonSettings = Omit<GivenSettings, RequiredKey> & { readonly [K in RequiredKey]: NonNullable<Settings[K]> };

/**
 * Validates the daemon's settings, and adds the default socket.
 * @throws {UsageError} if a setting that the daemon needs is missing
 */
export function daemonSettings(settings: GivenSettings): DaemonSettings {
  const { infraEtcd, keyFile, mesos, network, image, socket = defaultSocketPath(settings.name) } = settings;
  if (infraEtcd !== undefined && keyFile !== undefined && mesos !== undefined && network !== undefined && image !== undefined)
    return { ...settings, infraEtcd, keyFile, mesos, network, image, socket };
  throw new UsageError(`settings are missing: ${missingSettings(settings).join(', ')}`, {
    next: 'Give them in the file, as options, or as REGENT_… variables.',
  });
}

/** The flags of the required settings that have no value. */
export function missingSettings({ infraEtcd, keyFile, mesos, network, image }: Settings): readonly string[] {
  const required = { 'infra-etcd': infraEtcd, 'key-file': keyFile, mesos, network, image };
  return Object.entries(required).flatMap(([flag, value]) => (value === undefined ? flag : []));
}

/** The value of the last `apply`, or else the configured one. */
export const egressInEffect = (settings: Settings, commands: StoredCommands): readonly string[] =>
  commands.egress?.split(',') ?? settings.egress;
