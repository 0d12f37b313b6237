import { listAgents } from '../../api/routes/diagnostics.ts';
import { UsageError } from '../../domain/errors.ts';
import { readCluster } from '../local/access/cluster-files.ts';
import type { Cluster } from '../find-target.ts';

/** Rejects an unknown agent. Draining a mistyped hostname would report success while the intended agent keeps its containers. */
export async function requireKnownAgent(cluster: Cluster, agent: string): Promise<void> {
  const known = await knownAgents(cluster);
  if (known?.includes(agent) === false) throw new UsageError(`no agent is called "${agent}"`, { next: `There are: ${known.join(', ')}.` });
}

/** The agents' hostnames; `null` if they cannot be listed. */
async function knownAgents({ name, isLocal, api, servers }: Cluster): Promise<readonly string[] | null> {
  if (isLocal) {
    const { rig } = readCluster(name);
    return rig.mesos === 'external' ? null : rig.agents.map((agent) => agent.name);
  }
  const [active, { containers, drained = [] }] = await Promise.all([api.call(listAgents, undefined).catch(() => null), api.status()]);
  // A host that is down can be drained too.
  const deployment = await servers?.deployment();
  const hosts = deployment?.mesos.kind === 'external' ? [] : (deployment?.hosts.map((host) => host.name) ?? []);
  return active === null && hosts.length === 0
    ? null
    : [...new Set([...(active?.agents ?? []), ...hosts, ...drained, ...containers.flatMap(({ agent }) => agent ?? [])])].toSorted();
}
