/** The OpenSSH client configuration for a cluster. It names no address, so it stays valid when containers are replaced. */
import { UsageError } from '../../domain/errors.ts';
import { sizes } from '../../domain/changes/operator-commands.ts';
import { shellQuote } from '../../util/shell.ts';

export interface SshConfig {
  readonly name: string;
  /** The command that runs Regent. */
  readonly program: readonly string[];
  /** The options that select the cluster from any working directory. */
  readonly selection: readonly string[];
  /** Holds the key, its certificate and the host CAs. */
  readonly folder: string;
}

export const keyFiles = { key: 'id', certificate: 'id-cert.pub', knownHosts: 'known_hosts' } as const;

/**
 * Returns the OpenSSH configuration for the cluster's containers.
 * @throws {UsageError} if a path cannot be written in OpenSSH's syntax
 */
export function sshConfigText({ name, program, selection, folder }: SshConfig): string {
  const unusable = [...program, ...selection, folder].find((word) => /["'\\\p{Cc}]|\$\{/u.test(word));
  if (unusable !== undefined)
    throw new UsageError(`an SSH configuration cannot contain the path ${JSON.stringify(unusable)}`, {
      next: 'Use a path without quotes, backslashes and control characters.',
    });
  const escape = (text: string): string => text.replaceAll('%', '%%');
  const command = (subcommand: string, ...args: readonly string[]): string =>
    escape([...program, subcommand, ...selection, ...args].map(shellQuote).join(' '));
  const file = (base: string): string => `"${escape(folder)}/${base}"`;
  const hosts = [name, ...Array.from({ length: sizes.most }, (_, k) => `${name}-${k}`)].join(',');
  return `# The Regent cluster ${name}. "ssh ${name}" reaches the leader, "ssh ${name}-1" another container.
Host ${name}
  HostName ${name}-0
# Renews the short-lived certificate before each connection.
Match originalhost ${hosts} exec "${command('ssh-config', '--renew', folder)}"
Match originalhost ${hosts}
  User regent
  ProxyCommand ${command('ssh', '--stdio')} %h
  IdentityFile ${file(keyFiles.key)}
  CertificateFile ${file(keyFiles.certificate)}
  IdentitiesOnly yes
  UserKnownHostsFile ${file(keyFiles.knownHosts)}
  StrictHostKeyChecking yes
  UpdateHostKeys no
  ServerAliveInterval 5
Match all
`;
}
