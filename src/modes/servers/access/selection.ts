/** Recognizes a command line that refers to a cluster installed by `deploy`. */
import { resolve } from 'node:path';
import { hostedDeployments, isHostOf, readPlacement } from '../host-service/this-host.ts';
import { hostPaths } from '../paths.ts';
import { UsageError } from '../../../domain/errors.ts';
import { parseHostEntry } from '../../../domain/settings/host-list.ts';
import { knownDeployments, type KnownDeployment, type SshSettings } from './cache.ts';

export interface SshRoute extends SshSettings {
  readonly hosts: readonly string[];
  readonly known: KnownDeployment | undefined;
}

export interface DeployedSelection {
  readonly kind: 'deployed';
  readonly name: string;
  /** `null` if this command runs on one of the deployment's hosts. */
  readonly ssh: SshRoute | null;
}

const isRoot = (): boolean => process.getuid?.() === 0;
const onHost = (name: string): DeployedSelection => ({ kind: 'deployed', name, ssh: null });

export function selectByHosts(name: string, hosts: readonly string[], { sshUser, sshConfig }: SshSettings): DeployedSelection {
  const listed = hosts.map((entry) => parseHostEntry(entry)?.ssh);
  // The file may have an edit that is not deployed yet. One common host is not enough, because it may have moved to another cluster.
  const isListed = ({ deployment }: Pick<KnownDeployment, 'deployment'>): boolean =>
    deployment.hosts.filter(({ ssh }) => listed.includes(ssh)).length * 2 > deployment.hosts.length;
  if (isRoot() && isHostOf(name) && isListed(readPlacement(name))) return onHost(name);
  const known = knownDeployments(name).find((each) => each.sshConfig === sshConfig && isListed(each));
  return { kind: 'deployed', name, ssh: { hosts, sshUser, sshConfig, known } };
}

export const isDaemonConfig = (name: string, config: unknown): boolean =>
  typeof config === 'string' && resolve(config) === hostPaths(name).daemonConfig && isHostOf(name);

/**
 * @param isDefault on a host of a single deployment, no name is needed
 * @throws {UsageError} if the name is ambiguous
 */
export function selectByName(name: string, isDefault: boolean): DeployedSelection | null {
  const [known, other] = knownDeployments(name);
  if (isHostOf(name) && (isRoot() || known === undefined)) return onHost(name);
  if (other !== undefined) throw new UsageError(`several deployments are called ${name}`, { next: 'Select one with --config FILE.' });
  if (known !== undefined) {
    const { deployment, sshUser, sshConfig } = known;
    return { kind: 'deployed', name, ssh: { hosts: deployment.hosts.map(({ ssh }) => ssh), sshUser, sshConfig, known } };
  }
  const [only, second] = isDefault ? hostedDeployments() : [];
  return only !== undefined && second === undefined ? onHost(only) : null;
}
