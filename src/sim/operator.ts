/** A simulated operator who follows the advice that `status` prints after a quorum loss, and never restarts a daemon. */
import { quorum } from '../domain/etcd/membership.ts';
import { adviceFor, type QuorumLoss } from '../domain/etcd/quorum-advice.ts';
import { shownQuorumLoss } from '../composition.ts';
import { stopTasksOn, tasksOn } from './faults/hosts.ts';
import { quiet } from './virtual-clock.ts';
import type { SimWorld } from './world.ts';

const checkEveryMs = 5_000;

/** The field `quorumLoss` of the status. */
export function readQuorumLoss({ daemons, daemonPlace }: SimWorld): QuorumLoss | undefined {
  const snapshot = daemons.actorOf(daemonPlace ?? '')?.getSnapshot();
  return snapshot && shownQuorumLoss(snapshot);
}

export function followAdvice(world: SimWorld): void {
  const check = (): unknown => {
    world.clock.setTimeout(check, checkEveryMs);
    const state = world.daemons.actorOf(world.daemonPlace ?? '')?.getSnapshot();
    const loss = readQuorumLoss(world);
    if (loss?.logRisk !== undefined) return world.recover();
    if (state?.hasTag('awaitingRecovery') !== true || loss === undefined || loss.isProvisional === true) return quiet;
    world.safety.advised(loss);
    const { markGone } = adviceFor(loss);
    // The advice applies only if the missing containers cannot come back, which the operator knows and the daemon does not.
    const voters = world.etcd.voters(world.name) ?? [];
    if (voters.length > 0 && voters.filter((voter) => world.etcd.runs(voter)).length >= quorum(voters.length)) return quiet;
    const isRecovering = (taskId: string): boolean => taskId !== loss.survivor && world.etcd.unfinished.has(taskId);
    if (world.containers.livingOf(world.name).some(({ taskId }) => isRecovering(taskId))) return quiet;
    if (!markGone.every((host) => cannotBringBackMember(world, host))) return quiet;
    for (const host of markGone) replaceAgent(world, host);
    return world.recover();
  };
  world.clock.setTimeout(check, checkEveryMs);
}

/** Whether the host stays down, or runs only containers whose members were removed. */
function cannotBringBackMember(world: SimWorld, agentId: string): boolean {
  const tasks = tasksOn(world, agentId);
  return world.deadAgents.has(agentId) || (tasks.length > 0 && !tasks.some((taskId) => world.etcd.hasData(taskId)));
}

/** Turns the host off and marks its agent gone. That agent can never register again, so a new one takes its place. */
function replaceAgent(world: SimWorld, agentId: string): void {
  const { mesos } = world;
  const agent = mesos.agents.get(agentId);
  if (agent === undefined || agent.registration === 'gone') return;
  world.log('operator', `marks ${agentId} gone, and adds an agent`);
  stopTasksOn(world, agentId);
  world.deadAgents.add(agentId);
  mesos.markGone(agentId);
  mesos.addAgent(`agent${mesos.agents.size + 1}`, agent.cpusMillis, agent.memMillis);
}
