/** Helpers that several parts use. */
import { existsSync, readFileSync } from 'node:fs';
import { MachineError, errorMessageOf } from '../../../domain/errors.ts';
import { binPath } from '../../../host/program.ts';
import { installFile } from '../../../util/files.ts';
import { retry } from '../../../util/wait.ts';
import { controlHosts, type Host, type Secrets } from '../deployment.ts';
import type { Placement } from '../part.ts';
import { unitName, type HostPaths } from '../paths.ts';

/** For a service whose delay causes an election or a failover. */
export const highPriority = { Nice: -10, CPUWeight: 1_000 } as const;

export const sandbox = { NoNewPrivileges: 'yes', ProtectSystem: 'strict', ProtectHome: 'yes', CapabilityBoundingSet: '' } as const;

export function secretOf(secrets: Secrets, name: string): string {
  const secret = secrets[name];
  if (secret === undefined) throw new MachineError(`the deployment's secret ${name} is missing`);
  return secret;
}

/** Those of the named secrets that exist. */
export const pickSecrets = (secrets: Secrets, ...names: readonly string[]): Secrets =>
  Object.fromEntries(Object.entries(secrets).filter(([name]) => names.includes(name)));

/** Returns the command line of a Bash script in src/bin. */
export function script({ runtime }: HostPaths, name: string, ...args: readonly string[]): readonly string[] {
  return ['/bin/bash', binPath(runtime.sourceDir, `${name}.sh`), ...args];
}

export const readIfPresent = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');

/** Writes a file if its content differs, and returns whether it did. */
export function writeIfChanged(path: string, content: string, mode?: number): boolean {
  if (readIfPresent(path) === content) return false;
  installFile(path, content, mode);
  return true;
}

export const otherControlHosts = ({ deployment, host }: Placement): readonly Host[] =>
  controlHosts(deployment).filter(({ index }) => index !== host.index);

/** The control hosts, this one first. A client that prefers its own host never waits for one that has lost power. */
export const nearestControlHosts = (placement: Placement): readonly Host[] => [
  ...(placement.host.seat === null ? [] : [placement.host]),
  ...otherControlHosts(placement),
];

export const seeLog = ({ deployment }: Placement, unit: string): string => `see \`journalctl -u ${unitName(deployment.name, unit)}\``;

/** Peers take seconds to connect, and etcd refuses membership changes for 5 s after that. */
const changeTimeoutMs = 40_000;

/** Retries a membership change. It must read the state itself, because a request that timed out may have been applied. */
export function retryMembershipChange(failure: string, change: () => Promise<void>): Promise<void> {
  return retry(change, changeTimeoutMs, 1_000).catch((cause: unknown) => {
    throw new MachineError(`${failure}: ${errorMessageOf(cause)}`, {
      cause,
      next: 'Bring the other two control hosts online, then deploy again.',
    });
  });
}
