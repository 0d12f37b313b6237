import { replicasOf, type Replicas } from '../../domain/jupyter/daemon-report.ts';
import { brickStates } from './share/gluster/bricks.ts';
import { readDescription } from './description.ts';

export async function localReplicas(name: string): Promise<Replicas> {
  const cluster = readDescription(name);
  return cluster === null ? 'unknown' : replicasOf((await brickStates(cluster)).map(({ state }) => state === 'online'));
}
