/** How masters, agents and daemons find and authenticate each other. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import type { ZooKeeperLocation } from '../../../../adapters/clients/zookeeper.ts';
import { settingsOf, type Secrets } from '../../deployment.ts';
import type { HostFile, PartContext } from '../../part.ts';
import type { HostPaths } from '../../paths.ts';
import { nearestControlHosts, secretOf } from '../support.ts';

export const zooKeeperPort = 2181;
/** A dead master is deposed this long after ZooKeeper has a leader again. Sessions must outlast that election. */
export const zooKeeperSessionMs = 6_000;
export const frameworkPrincipal = 'regent';

type Principal = 'agent' | typeof frameworkPrincipal;

export const randomSecrets = (...names: readonly string[]): Secrets =>
  Object.fromEntries(names.map((name) => [name, randomBytes(32).toString('hex')]));

export const credentialOf = (context: PartContext, principal: Principal) => ({
  principal,
  secret: secretOf(context.secrets, `mesos/${principal}`),
});
export const frameworkSecretFile = (paths: HostPaths): string => join(paths.config, 'mesos-master/framework-secret');

export function credentialsFile(context: PartContext, folder: string, principals: readonly Principal[]): HostFile {
  const credentials = principals.map((principal) => credentialOf(context, principal));
  return { path: join(folder, 'credentials.json'), content: JSON.stringify({ credentials }) };
}

/** The deployment's own ensemble, local member first. */
export function ensembleOf(context: PartContext): Required<ZooKeeperLocation> {
  return {
    servers: nearestControlHosts(context).map(({ meshAddress }) => `${meshAddress}:${zooKeeperPort}`),
    path: '/mesos',
    credentials: `mesos:${secretOf(context.secrets, 'zookeeper/client')}`,
  };
}

/** The masters' `zk://` URL. It contains a secret. */
export function zooKeeperUrl(context: PartContext, members: 'all' | 'local' = 'all'): string {
  const { zookeeper } = settingsOf(context.deployment);
  if (zookeeper !== undefined) return zookeeper;
  const { servers, path, credentials } = ensembleOf(context);
  return `zk://${credentials}@${(members === 'all' ? servers : servers.slice(0, 1)).join(',')}${path}`;
}

/** A GET request to this host's master or agent. */
export async function queryMesos(
  context: PartContext,
  port: number,
  path: string,
): Promise<{ readonly status: number; readonly body: string }> {
  const { principal, secret } = credentialOf(context, frameworkPrincipal);
  const response = await fetch(`http://${context.host.meshAddress}:${port}${path}`, {
    headers: { authorization: `Basic ${btoa(`${principal}:${secret}`)}` },
    redirect: 'manual',
    signal: AbortSignal.timeout(5_000),
  }).catch((cause: unknown) => {
    throw new Error(`Mesos does not answer on port ${port}`, { cause });
  });
  return { status: response.status, body: await response.text() };
}

export async function isGaugeSet(context: PartContext, port: number, gauge: string): Promise<boolean> {
  const { status, body } = await queryMesos(context, port, '/metrics/snapshot?timeout=2secs');
  return status === 200 && (JSON.parse(body) as Readonly<Record<string, number>>)[gauge] === 1;
}
