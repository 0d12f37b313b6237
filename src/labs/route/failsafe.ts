/** The routing lab with containers that prove their serving lease, so that the gateway can enter failsafe mode. */
import { isFailsafe } from '../../domain/jupyter/route-follower.ts';
import type { Property } from '../engine/lab.ts';
import { happens } from '../engine/scenario.ts';
import type { World } from '../engine/world.ts';
import { containersId, containersMachine, listenerAt, proofAt, type ContainersContext } from './containers.machine.ts';
import type { DaemonContext } from './daemon.machine.ts';
import type { GatewayContext } from './gateway.machine.ts';
import { routeLab, type RouteLab } from './lab.ts';
import type { Rules } from './rules.ts';

const containersOf = (world: World): ContainersContext => world.nodes[containersId]?.context as ContainersContext;

/** Checks that bytes in failsafe mode reach only the routed container, and only if no other Jupyter has started since its own did. */
const latestJupyter = (rules: Rules): Property<null> => ({
  name: 'Latest Jupyter',
  broken(_before, after) {
    const gateway = after.nodes['gateway']?.context as GatewayContext;
    const { following } = gateway;
    const { acted } = following;
    if (acted.container === null || rules.isOverdue(following, 0) || !isFailsafe(following, 0)) return null;
    const containers = containersOf(after);
    const reached = listenerAt(containers, acted.address);
    if (reached === null) return null;
    // Only a new connection can reach another container, and it is checked first. An open one needs no check.
    if (reached !== acted.container)
      return rules.admitsConnection(acted, proofAt(containers, acted.address)) ? `Requests for ${acted.container} reach ${reached}.` : null;
    return reached === containers.startedLast ? null : `${reached} is served after Jupyter has started on ${containers.startedLast}.`;
  },
});

export function failsafeLab(rules: Rules): RouteLab {
  const lab = routeLab({ daemons: 1, rules, hasContainers: true });
  return {
    ...lab,
    nodes: [...lab.nodes, { id: containersId, machine: containersMachine, input: {} }],
    properties: [...lab.properties, latestJupyter(rules)],
    outside(world) {
      const { holder, running, dead } = containersOf(world);
      const daemon = world.nodes['daemon']?.context as DaemonContext;
      return [
        ...lab.outside(world),
        ...(holder !== null && holder in running ? [happens(containersId, { type: 'lease.read', container: holder })] : []),
        dead === null
          ? happens(containersId, { type: 'container.dies', container: 'a' })
          : happens('daemon', { type: 'container.gone', taskId: dead }),
        ...(daemon.fencedSteps >= rules.fencingSteps ? [happens('daemon', { type: 'fenced' })] : []),
      ];
    },
  };
}
