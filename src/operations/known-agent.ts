import { UsageError } from '../domain/errors.ts';
import type { Cluster } from './target.ts';

/** Rejects an unknown agent. Draining a mistyped hostname would report success while the intended agent keeps its containers. */
export async function requireKnownAgent(cluster: Cluster, agent: string): Promise<void> {
  const known = await cluster.agents();
  if (known?.includes(agent) === false) throw new UsageError(`no agent is called "${agent}"`, { next: `There are: ${known.join(', ')}.` });
}
