/** How every operator command finds its cluster: by `--name`, `--config`, `--socket` or `--endpoint`. */
import { ApiClient } from '../api/client.ts';
import { describeAddress } from '../api/transport.ts';
import { UsageError } from '../domain/errors.ts';
import { readCluster, socketPath } from './local/access/cluster-files.ts';
import { selectCluster, type Options } from './selection.ts';
import { readCredentials } from './external/credentials-file.ts';
import { notForDeployment } from './servers/access/selection.ts';
import type { Servers } from './servers/access/servers.ts';
import { completeStatus, upgradeRequired } from './local/access/earlier-release.ts';
import { printable } from '../util/output.ts';

export interface Cluster {
  readonly name: string;
  /** Whether `up` started it on this machine. */
  readonly isLocal: boolean;
  readonly api: ApiClient;
  /** Present if `deploy` installed it, unless it was selected by `--socket` or `--endpoint`. */
  readonly servers?: Servers;
}

/**
 * A local or deployed cluster is found even if its daemon is down. Any other daemon must respond, and confirm the name if one was given.
 *
 * @throws {RegentError} `REGENT_USAGE`, `REGENT_NOT_UP`, or an error of `ApiClient`
 */
export async function findCluster(options: Options, { prefersSocket = false } = {}): Promise<Cluster> {
  const selection = selectCluster(options, process.env, prefersSocket);
  if (selection.kind === 'local') return localCluster(selection.name);
  if (selection.kind === 'deployed') {
    // Report the implicit choice, because the user may have meant a local cluster.
    if (selection.ssh !== null && (options['name'] ?? options['config']) === undefined)
      process.stderr.write(printable(`regent: using the deployment on ${selection.ssh.hosts.join(', ')}\n`));
    return (await import('./servers/access/cluster.ts')).deployedCluster(selection, prefersSocket);
  }
  const address =
    selection.kind === 'socket'
      ? { socket: selection.socket }
      : { endpoints: selection.endpoints, credentials: readCredentials(selection.credentials) };
  const api = new ApiClient(address, { completeStatus });
  const { name } = await api.status();
  if (selection.name !== undefined && selection.name !== name)
    throw new UsageError(`the daemon at ${describeAddress(address)} manages the cluster ${name}, not ${selection.name}`, {
      next: 'Correct the name or the address.',
    });
  return { name, isLocal: false, api };
}

export function localCluster(name: string): Cluster {
  readCluster(name);
  const api = new ApiClient(
    { socket: socketPath(name) },
    {
      completeStatus,
      unsupported: () => upgradeRequired(name),
      adviceIfDown: 'Run `./regent up` to start it, or check `./regent logs daemon`.',
    },
  );
  return { name, isLocal: true, api };
}

const alternatives = {
  chaos: 'Rehearse a failure by powering off one host, then run `./regent status`. Boot it, and run `./regent verify`.',
  docker: 'List the containers with `./regent status`, and enter one with `./regent ssh NAME-0`.',
};

/** Resolves to the name of a local cluster, which need not be running. Rejects with a `UsageError` for any other cluster. */
export async function findLocalCluster(options: Options, command: keyof typeof alternatives): Promise<string> {
  const selection = selectCluster(options, process.env);
  if (selection.kind === 'local') return selection.name;
  if (selection.kind === 'deployed') throw notForDeployment(command, selection.name, alternatives[command].replace('NAME', selection.name));
  throw new UsageError(`${command} needs a local cluster, because it works directly on the processes and files of this machine`, {
    next: 'Run it with --name on the machine where `up` started the cluster.',
  });
}
