/**
 * The convergence checks, which must pass once faults have stopped: C1 containers, C2 addresses, C3 etcd, C4 hostnames, C5 logins, C6
 * storage, C7 Jupyter and C8 gateway. No task, member, address, intent, offer, connection or file may leak.
 */
import { parseHostsTable } from '../domain/containers/hosts-table.ts';
import { peerUrlOf } from '../domain/etcd/membership.ts';
import { nameAt } from '../domain/containers/naming.ts';
import { clusterOf } from './place-names.ts';
import { unfinishedRollout } from './rollouts.ts';
import type { SimWorld } from './world.ts';

/** An offer that is neither accepted nor declined within this time counts as leaked. */
const maxOfferAgeMs = 30_000;
/** A probe file older than this counts as leaked. It covers the age at which probes delete it, plus the probe interval. */
const maxProbeFileAgeMs = 100_000;

/** Describes the first convergence check that fails; `null` if the cluster is healthy. */
export function failedCheck(world: SimWorld): string | null {
  const { isPaused, drained } = world.store.commands;
  if (isPaused || drained.length > 0) return 'a cancelled pause or drain is still in effect';
  const living = world.containers.livingOf(world.name);
  if (living.length !== world.size) return `${living.length} containers are running`;
  const truth = world.truth();
  if (truth === null || truth.leader === null) return 'etcd has no leader';
  const { leader } = truth;
  if (
    truth.members.length !== world.size ||
    truth.members.some(({ isLearner, name }) => isLearner || !living.some(({ taskId }) => taskId === name))
  ) {
    return `etcd has the members ${truth.members.map(({ name, isLearner }) => name + (isLearner ? ' (learner)' : '')).join(', ')}`;
  }
  for (const { taskId, address } of living) {
    const peerUrl = peerUrlOf(address);
    if (!truth.members.some(({ name, peerUrls }) => name === taskId && peerUrls.length === 1 && peerUrls[0] === peerUrl))
      return `the peer URL of ${taskId} is not ${peerUrl}`;
    if (world.store.intents.get(taskId)?.address !== address) return `the stored address of ${taskId} is not ${address}`;
  }
  if (world.store.names[0] !== leader) return `${String(world.store.names[0])} has NAME-0 while ${leader} leads`;
  const wanted = new Map(
    world.store.names.map((taskId, k) => [nameAt(world.name, k), living.find((container) => container.taskId === taskId)?.address]),
  );
  for (const { taskId, hosts } of living) {
    const table = parseHostsTable(hosts, world.name);
    if (table.size !== world.size || [...wanted].some(([name, address]) => address === undefined || table.get(name) !== address))
      return `${taskId} has an incorrect hosts file`;
  }
  for (const { taskId, sshdRuns, letsIn, trusted } of living)
    if (!sshdRuns || !letsIn || !trusted) return `no other container can log in to ${taskId} by its name`;
  const serving = living.filter(({ jupyter }) => jupyter === 'up').map(({ taskId }) => taskId);
  if (serving.length !== 1 || serving[0] !== leader) return `Jupyter serves on ${serving.join(', ') || 'no container'}`;
  if (world.store.route.container !== leader)
    return `the route names ${world.store.route.container ?? 'no container'} instead of the leader`;
  for (const { place, open } of world.gateways)
    if (open?.container !== leader) return `${place} serves ${open?.container ?? 'no container'}`;
  for (const { taskId, agentId } of living) {
    const { share } = world.containers;
    const read = share.isThere(agentId) ? Number(share.readNow(agentId, world.user.notebook) ?? 0) : null;
    if (read === null || read < world.user.acknowledged)
      return (
        `${taskId} reads ${read === null ? 'nothing' : `save ${read}`} of a notebook whose save ${world.user.acknowledged} was ` +
        'acknowledged'
      );
  }
  for (const gateway of world.gateways) {
    const answering = world.user.answering(gateway);
    if (answering !== leader) return `a request to ${gateway.place} from outside is answered by ${answering ?? 'no container'}`;
  }
  const left = world.containers.share.probesLeft().filter(({ writtenMs }) => world.clock.now() - writtenMs > maxProbeFileAgeMs);
  if (left.length > 0) return `${left.map(({ path }) => path).join(', ')} is left in the shared storage`;
  const tasks = [...world.mesos.tasks.values()].filter(({ taskId, phase }) => phase !== 'ended' && clusterOf(taskId) === world.name);
  if (tasks.length !== world.size) return `Mesos has ${tasks.length} tasks`;
  if (world.store.intents.size !== world.size) return `${world.store.intents.size} intents are stored`;
  const followed = [...world.containers.all.values()].find(
    ({ taskId, alive, watchers }) => watchers.size > (alive ? world.daemons.places.length : 0) && clusterOf(taskId) === world.name,
  );
  if (followed !== undefined) return `${followed.taskId} has ${followed.watchers.size} open report streams`;
  const kept = world.mesos.offersKept(world.store.frameworkId, maxOfferAgeMs);
  if (kept > 0) return `${kept} offers are neither accepted nor declined`;
  const server = world.containers.all.get(leader);
  return (server && world.kernels.failedCheck(server)) ?? unfinishedRollout(world);
}
