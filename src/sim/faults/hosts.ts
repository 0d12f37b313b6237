/** Faults of an entire host, which runs an agent and part of the control plane. */
import type { Place } from '../network.ts';
import type { Random } from '../random.ts';
import type { SimWorld } from '../world.ts';
import type { Fault, TemporaryFault } from './fault.ts';

/** What the host runs besides its agent and a gateway. */
export interface HostRoles {
  readonly activeDaemon: boolean;
  readonly leadingMaster: boolean;
  readonly storeLeader: boolean;
}

export type HostFailure = 'power cut' | 'partition';

/** Mesos' defaults: five missed pings, and `agent_reregister_timeout` after a failover. */
const agentTimeoutMs = { sameMaster: 75_000, newMaster: 600_000 };

/** Makes the host vanish without closing its connections. Returns a function that restores it. */
export function loseHost(world: SimWorld, random: Random, agentId: Place, failure: HostFailure, roles: HostRoles): () => void {
  const { network, mesos, daemonPlace } = world;
  const gateway = random.pick(world.gateways);
  const daemons = roles.activeDaemon && daemonPlace !== null ? [daemonPlace] : [];
  const guests = [gateway.place, ...daemons];
  for (const place of guests) network.place(place, agentId);
  network.cut(agentId);
  world.daemons.away += daemons.length;
  mesos.agentTimeoutsMs.set(agentId, roles.leadingMaster ? agentTimeoutMs.newMaster : agentTimeoutMs.sameMaster);
  if (roles.leadingMaster) mesos.failOver(random.int(6_000, 12_000));
  if (roles.storeLeader) world.store.elect(random.int(500, 1_000));
  if (failure === 'power cut') {
    for (const taskId of tasksOn(world, agentId)) world.kill(taskId, 'TASK_GONE, the host rebooted');
    for (const place of daemons) world.daemons.kill(place);
    gateway.kill();
  }
  world.reconsider();
  return () => {
    for (const place of guests) network.place(place, null);
    network.heal(agentId);
    mesos.agentTimeoutsMs.delete(agentId);
    gateway.start();
    world.daemons.away -= daemons.length;
    world.daemons.fill();
    world.reconsider();
  };
}

function tasksOn({ containers }: SimWorld, agentId: Place): readonly string[] {
  return containers.living.flatMap((container) => (container.agentId === agentId ? container.taskId : []));
}

function injectHostFailure(world: SimWorld, random: Random, failure: HostFailure): TemporaryFault | null {
  const candidates = [...world.mesos.agents.keys()].filter((agentId) => world.canLose(...tasksOn(world, agentId)));
  if (candidates.length === 0) return null;
  const leading = candidates.find((agentId) => tasksOn(world, agentId).includes(world.leader ?? ''));
  const agentId = leading !== undefined && random.chance(0.5) ? leading : random.pick(candidates);
  const roles = { activeDaemon: random.chance(0.7), leadingMaster: random.chance(0.5), storeLeader: random.chance(0.5) };
  const forMs = random.int(1_000, 30_000);
  world.clock.setTimeout(loseHost(world, random, agentId, failure, roles), forMs);
  const held = Object.entries(roles).flatMap(([role, isHeld]) => (isHeld ? role : []));
  return { did: `${failure} of the host of ${[agentId, ...held].join(', ')} for ${forMs} ms`, forMs };
}

export const hostFaults: readonly Fault[] = [
  {
    name: 'power-cut-host',
    help: 'one host loses power, with its containers and its share of the control plane',
    strike: (world, random) => injectHostFailure(world, random, 'power cut'),
  },
  {
    name: 'partition-host',
    help: 'one host is temporarily partitioned; its daemon and gateway still reach its containers',
    strike: (world, random) => injectHostFailure(world, random, 'partition'),
  },
];
