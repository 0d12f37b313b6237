import { replicasOf, type Replicas } from '../../../domain/jupyter/daemon-report.ts';
import { shareOf } from './share.ts';
import { readDescription } from '../description.ts';

export async function localReplicas(name: string): Promise<Replicas> {
  const cluster = readDescription(name);
  if (cluster === null) return 'unknown';
  const states = await shareOf(cluster).replicaStates();
  return states.length === 0 ? null : replicasOf(states.map(({ state }) => state === 'online'));
}
