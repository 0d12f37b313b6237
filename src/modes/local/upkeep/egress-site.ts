import type { Site } from '../../../adapters/egress/router/site.ts';
import type { LocalCluster } from '../description.ts';

/** Describes a local cluster to its egress router, which runs in the upkeep service. */
export function egressSite({ name, runDir, hostAddress, subnet, pool, bridge, agents }: LocalCluster): Site {
  return {
    cluster: name,
    host: 'localhost',
    runDir,
    address: hostAddress,
    pool,
    networks: [subnet, pool],
    agents: { bridge, namespaces: agents.map(({ netns }) => netns) },
    selector: 'all()',
    peers: [],
  };
}
