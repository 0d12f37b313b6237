/** What the daemon of a local cluster reports about its storage replicas. */
import type { Feature } from '../../../daemon/context.ts';
import { storageCollector } from '../../../daemon/metrics/storage.ts';
import { replicasOf, type Replicas } from '../../../domain/jupyter/daemon-report.ts';
import { replicaCount } from '../../../storage/ceph/host.ts';
import { storageOn } from './ceph/services.ts';
import { shareOf } from './share.ts';
import { readDescription } from '../description.ts';

export async function localReplicas(name: string): Promise<Replicas> {
  const cluster = readDescription(name);
  if (cluster === null) return 'unknown';
  const states = await shareOf(cluster).replicaStates();
  return states.length === 0 ? null : replicasOf(states.map(({ state }) => state === 'online'));
}

export const storageMetrics: Feature = ({ settings: { name }, collectors }) => {
  const collector = storageCollector(async () => {
    const cluster = readDescription(name);
    if (cluster?.ownShare !== 'ceph') return null;
    return Promise.all(
      cluster.agents.slice(0, replicaCount).map(async (agent) => {
        const storage = storageOn(cluster, agent);
        return { host: agent.name, replica: (await storage?.replica()) ?? null, space: storage?.space() ?? null };
      }),
    );
  });
  collectors.set('storage', collector);
};
