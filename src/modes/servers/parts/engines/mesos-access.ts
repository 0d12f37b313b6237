/** How masters, agents and daemons find and authenticate each other. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ZooKeeperLocation } from '../../../../adapters/clients/zookeeper.ts';
import { settingsOf, type Secrets } from '../../deployment.ts';
import type { HostFile, PartContext, Placement } from '../../part.ts';
import type { HostPaths } from '../../paths.ts';
import { nearestControlHosts, secretOf } from '../support.ts';

export const zooKeeperPort = 2181;
/** A dead master is deposed this long after ZooKeeper has a leader again. Sessions must outlast that election. */
export const zooKeeperSessionMs = 6_000;
export const frameworkPrincipal = 'regent';

export const agentPrincipal = 'agent';

type Principal = typeof agentPrincipal | typeof frameworkPrincipal;

export interface Credential {
  readonly principal: string;
  readonly secret: string;
}

export const randomSecrets = (...names: readonly string[]): Secrets =>
  Object.fromEntries(names.map((name) => [name, randomBytes(32).toString('hex')]));

export const credentialOf = (context: PartContext, principal: Principal): Credential => ({
  principal,
  secret: secretOf(context.secrets, `mesos/${principal}`),
});
export const frameworkSecretFile = (paths: HostPaths): string => join(paths.config, 'mesos-master/framework-secret');

const credentialsPath = (folder: string): string => join(folder, 'credentials.json');

export function credentialsFile(folder: string, credentials: readonly Credential[]): HostFile {
  return { path: credentialsPath(folder), content: JSON.stringify({ credentials }) };
}

/** The first credential of the installed `credentialsFile`. During an upgrade, it may differ from the one that the deployment wants. */
export function installedCredential(folder: string): Credential | undefined {
  return (JSON.parse(readFileSync(credentialsPath(folder), 'utf8')) as { readonly credentials: readonly Credential[] }).credentials[0];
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
  { host }: Placement,
  port: number,
  path: string,
  credential?: Credential,
): Promise<{ readonly status: number; readonly body: string }> {
  const response = await fetch(`http://${host.meshAddress}:${port}${path}`, {
    headers: credential === undefined ? {} : { authorization: `Basic ${btoa(`${credential.principal}:${credential.secret}`)}` },
    redirect: 'manual',
    signal: AbortSignal.timeout(5_000),
  }).catch((cause: unknown) => {
    throw new Error(`Mesos does not answer on port ${port}`, { cause });
  });
  return { status: response.status, body: await response.text() };
}

export async function isGaugeSet(placement: Placement, port: number, gauge: string, credential: Credential | undefined): Promise<boolean> {
  const { status, body } = await queryMesos(placement, port, '/metrics/snapshot?timeout=2secs', credential);
  return status === 200 && (JSON.parse(body) as Readonly<Record<string, number>>)[gauge] === 1;
}
