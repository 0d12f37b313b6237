/** Probes the current state of the local cluster's masters, agents, ZooKeeper servers and storage replicas. */
import { readFileSync } from 'node:fs';
import { shareOf } from '../share/share.ts';
import { masterName } from '../control-plane/control-plane.ts';
import type { LocalCluster } from '../description.ts';
import { mesosCredentials } from '../control-plane/mesos-credentials.ts';
import { zooKeeperMode } from '../../../host/zookeeper.ts';
import type { PartKind, PartState } from '../../../domain/monitoring/part-state.ts';

const probeTimeoutMs = 1_000;

/** The state of each component of one kind. With an external Mesos, only replicas are listed. */
export async function partStates(cluster: LocalCluster, kind: PartKind): Promise<readonly PartState[]> {
  switch (kind) {
    case 'replica':
      return shareOf(cluster).replicaStates();
    case 'master':
      return Promise.all(cluster.masters.map(async (url, k) => ({ role: masterName(k), state: await masterState(cluster, url) })));
    case 'agent':
      return cluster.mesos === 'external'
        ? []
        : Promise.all(
            cluster.agents.map(async ({ name, address }) => ({
              role: `mesos-agent-${name}`,
              // An agent reports healthy only while it is registered with the master.
              state:
                (await fetchText(`http://${address}:5051/health`)) === null ? ('does not answer' as const) : ('is registered' as const),
            })),
          );
    case 'zookeeper':
      return Promise.all(
        cluster.zookeeper.map(async (server, k) => {
          const mode = await zooKeeperMode(server, probeTimeoutMs);
          return {
            role: `zookeeper-${k + 1}`,
            state: mode === 'leader' ? 'leads' : mode === 'follower' ? 'follows' : 'does not answer',
          } as const;
        }),
      );
  }
}

async function masterState({ runDir }: LocalCluster, url: string): Promise<PartState['state']> {
  const { principal, secretFile } = mesosCredentials(runDir);
  const secret = readFileSync(secretFile, 'utf8').trim();
  const login = Buffer.from(`${principal}:${secret}`).toString('base64');
  const metrics = await fetchText(`${url}/metrics/snapshot`, { authorization: `Basic ${login}` });
  if (metrics === null) return 'does not answer';
  return (JSON.parse(metrics) as Readonly<Record<string, number>>)['master/elected'] === 1 ? 'leads' : 'stands by';
}

async function fetchText(url: string, headers: Readonly<Record<string, string>> = {}): Promise<string | null> {
  try {
    const response = await fetch(url, { headers, signal: AbortSignal.timeout(probeTimeoutMs) });
    return response.ok ? await response.text() : null;
  } catch {
    return null;
  }
}
