/** Tokens, URLs and SSH access, from the API. A local cluster also provides them if its daemon is down or of an earlier release. */
import type { LoginGrant } from '../adapters/ssh/operator-login.ts';
import { hasCode } from '../api/errors.ts';
import { getTokens, signSshKey } from '../api/routes/access.ts';
import type { Infer } from '../api/schema.ts';
import { labUrlOfConfig } from '../daemon/lab-url.ts';
import { RegentError, UsageError } from '../domain/errors.ts';
import type { NamedContainer } from '../domain/find-container.ts';
import { readCluster } from './local/access/cluster-files.ts';
import type { Cluster } from './find-target.ts';
import type * as StoredAccess from './local/access/stored-access.ts';

/** A frozen daemon must not delay the fallback for long. */
const localTimeoutMs = 3_000;

export function readTokens(cluster: Cluster): Promise<Infer<typeof getTokens.response>> {
  return withFallback(
    cluster,
    (deadline) => cluster.api.call(getTokens, undefined, deadline),
    (stored) => stored.storedTokens(cluster.name),
  );
}

export function readContainers(cluster: Cluster): Promise<readonly NamedContainer[]> {
  return withFallback<readonly NamedContainer[]>(
    cluster,
    async (deadline) => (await cluster.api.status(deadline)).containers,
    (stored) => stored.storedContainers(cluster.name),
  );
}

export function requestLogin(cluster: Cluster, publicKey: string, user: 'regent' | 'root'): Promise<LoginGrant> {
  return withFallback(
    cluster,
    (deadline) => cluster.api.call(signSshKey, { publicKey, user }, deadline),
    (stored) => stored.grantLoginFromStore(cluster.name, publicKey, user),
  );
}

/** Jupyter's URL, without the token. */
export async function readJupyterUrl({ name, isLocal, api }: Cluster): Promise<string | undefined> {
  if (!isLocal) return (await api.status()).url;
  const { settings } = readCluster(name);
  return labUrlOfConfig(settings);
}

/** The inspector's URL, with the read-only token or the one that also allows sending events. */
export async function readInspectorUrl(cluster: Cluster, kind: 'inspector' | 'control'): Promise<string> {
  const restartWith = (option: string): string =>
    cluster.servers !== undefined
      ? `set ${option.slice(2)} in the cluster's file and deploy again`
      : cluster.isLocal
        ? `run \`./regent down\` and \`./regent up ${option}\``
        : `restart the daemon with ${option}`;
  const token = (await readTokens(cluster))[kind];
  if (token === null)
    throw new UsageError(`--control: the cluster ${cluster.name} was started without --allow-control`, {
      next: `Omit --control, or ${restartWith('--allow-control')}.`,
    });
  const { inspector } = await cluster.api.status();
  if (inspector === null)
    throw new RegentError('REGENT_NO_INSPECTOR', `the inspector of ${cluster.name} is not running`, {
      next: `Check \`./regent logs daemon\`, or ${restartWith('--inspect 127.0.0.1:0')}.`,
    });
  return `${inspector}?token=${token}`;
}

async function withFallback<T>(
  { isLocal }: Cluster,
  fromApi: (deadline: { readonly timeoutMs?: number }) => Promise<T>,
  fromStore: (stored: typeof StoredAccess) => Promise<T>,
): Promise<T> {
  if (!isLocal) return fromApi({});
  try {
    return await fromApi({ timeoutMs: localTimeoutMs });
  } catch (error) {
    if (!hasCode(error, 'REGENT_NO_DAEMON') && !hasCode(error, 'REGENT_OLDER_CONTAINERS')) throw error;
    return fromStore(await import('./local/access/stored-access.ts'));
  }
}
