/** The hosts of a deployment, as a workstation or one of the hosts reaches them. */
import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { Deployment } from '../deployment.ts';
import type { OpenHost } from '../protocol.ts';
import { hostServiceProgram, sshStream } from '../host-service/ssh-channel.ts';
import { readPlacement } from '../host-service/this-host.ts';
import { hostPaths } from '../paths.ts';
import { parseRecord } from '../record.ts';
import { SshHost } from '../ssh.ts';
import { RegentError, errorMessageOf } from '../../../domain/errors.ts';
import { parseHostEntry } from '../../../domain/settings/host-list.ts';
import { requireRoot } from '../../../util/require-root.ts';
import { rememberDeployment } from './cache.ts';
import type { SshRoute } from './selection.ts';

/** Shorter than for a deploy, because these commands continue without a host that is down. */
const connectTimeoutSeconds = 4;

export interface Servers {
  /** May come from the cache. */
  readonly deployment: () => Promise<Deployment>;
  /** Reads the record again. @throws {RegentError} `REGENT_NOT_UP`, or `REGENT_NO_DAEMON` if no host can be reached */
  readonly refresh: () => Promise<Deployment>;
  readonly open: OpenHost;
}

export async function serversFromHost(name: string): Promise<Servers> {
  requireRoot();
  const { overMesh } = await import('../host-service/mesh-channel.ts');
  const { serveRequest } = await import('../host-service/operations.ts');
  const { host: self, paths } = readPlacement(name);
  const read = async (): Promise<Deployment> => readPlacement(name).deployment;
  const open: OpenHost = (host) => {
    if (host.index !== self.index) return overMesh(paths)(host);
    // Serve this host in-process, so that it stays accessible while the mesh is down.
    const [client, server] = duplexPair();
    client.once('close', () => server.destroy());
    server.once('close', () => server.writableFinished || client.destroy());
    void serveRequest(name, server);
    return client;
  };
  return { deployment: read, refresh: read, open };
}

export function serversOverSsh(name: string, route: SshRoute): Servers {
  const connections = new Map<string, SshHost>();
  const sshTo = (entry: string): SshHost => {
    const destination = parseHostEntry(entry)?.ssh ?? entry;
    const ssh = connections.get(destination) ?? new SshHost(destination, route, connectTimeoutSeconds);
    connections.set(destination, ssh);
    return ssh;
  };
  let latest = route.known?.deployment;
  const refresh = async (): Promise<Deployment> => {
    latest = await fetchDeployment(name, route.hosts.map(sshTo));
    return rememberDeployment(latest, route).deployment;
  };
  return {
    deployment: async () => latest ?? refresh(),
    refresh,
    open: ({ ssh }) => sshStream(sshTo(ssh), hostServiceProgram(name)),
  };
}

/**
 * Reads the record over SSH, and uses the newer of the first two replies: a host that was replaced while it was down has an outdated one.
 */
async function fetchDeployment(name: string, hosts: readonly SshHost[]): Promise<Deployment> {
  const { config, record } = hostPaths(name);
  const marker = 'regent-record:';
  const script = `if [ -d "$1" ] && [ -f "$2" ]; then echo ${marker}; cat "$2"; else echo "\${1%/*}"/regent-*/ledger.json; fi`;
  const command = ['sh', '-c', script, 'sh', config, record];
  const others = new Set<string>();
  const records: ReturnType<typeof parseRecord>[] = [];
  const errors: unknown[] = [];
  const enough = Promise.withResolvers<void>();
  const streams = hosts.map((host) => ({ host, stream: sshStream(host, { command }).end() }));
  const reads = streams.map(async ({ host, stream }) => {
    const [before = '', json] = (await text(stream)).split(`${marker}\n`);
    for (const [, other = name] of before.matchAll(/\/regent-([a-z0-9-]+)\/ledger\.json/g)) if (other !== name) others.add(other);
    if (json !== undefined && records.push(parseRecord(json, `${record} on ${host.label}`)) === 2) enough.resolve();
  });
  await Promise.race([enough.promise, Promise.all(reads.map((read) => read.catch((error: unknown) => errors.push(error))))]);
  for (const { stream } of streams) stream.destroy();
  const [newest] = records.toSorted((one, other) => other.serial - one.serial);
  if (newest !== undefined) return newest.deployment;
  const absent = `the cluster ${name} is not deployed on ${hosts.map(({ label }) => label).join(', ')}`;
  if (errors.length === 0 && others.size > 0)
    throw new RegentError('REGENT_NOT_UP', `${absent}: these hosts run the cluster ${[...others].join(' and ')}`, {
      next: 'Correct name or hosts in the file.',
    });
  if (errors.length === 0)
    throw new RegentError('REGENT_NOT_UP', absent, { next: 'Check the name and the hosts, or run `./regent deploy FILE`.' });
  throw new RegentError(
    'REGENT_NO_DAEMON',
    [`cannot read the deployment of ${name} from any host`, ...errors.map(errorMessageOf)].join('\n  '),
    {
      next: errors.find((error) => error instanceof RegentError)?.next ?? 'Check that SSH reaches the hosts.',
    },
  );
}
