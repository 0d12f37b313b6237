/** Status updates that the master generates or forwards. */
import type { Message } from '../../../protocols/mesos/codec.ts';
import { seconds } from '../clock.ts';
import { hasCapability } from './framework-info.ts';
import type { Framework, Records, Task } from './records.ts';

/** Returns `state`, or TASK_LOST for a framework without the PARTITION_AWARE capability. */
export function lostState(
  framework: Framework | undefined,
  state: 'TASK_DROPPED' | 'TASK_GONE' | 'TASK_UNKNOWN' | 'TASK_UNREACHABLE',
): string {
  return framework === undefined || hasCapability(framework.info, 'PARTITION_AWARE') ? state : 'TASK_LOST';
}

/** Builds a master-generated update. It has no UUID, so it needs no acknowledgement. */
export function masterStatus(taskId: string, state: string, reason: string, message: string, agentId?: string): Message {
  return {
    task_id: { value: taskId },
    state,
    message,
    source: 'SOURCE_MASTER',
    reason,
    ...(agentId === undefined || agentId === '' ? {} : { agent_id: { value: agentId } }),
    timestamp: seconds(),
  };
}

/** Builds an update with the state last sent to the framework, even if the agent has reported a later one. */
export function latestStatus(task: Task, reason: string, message: string): Message {
  const container = task.statuses.findLast((status) => status['container_status'] !== undefined)?.['container_status'];
  return {
    ...masterStatus(task.taskId, task.update?.state ?? task.state, reason, message, task.agentId),
    ...(container === undefined ? {} : { container_status: container }),
  };
}

export function sendStatusUpdate(framework: Framework | undefined, status: Message): void {
  framework?.stream?.send({ type: 'UPDATE', update: { status } });
}

/** Appends an update to the task's history, replacing the previous one if it has the same state, and notifies observers. */
export function recordStatus(records: Records, task: Task, status: Message): void {
  if (task.statuses.at(-1)?.['state'] === status['state']) task.statuses.pop();
  task.statuses.push(status);
  records.observe(() => ({ type: 'TASK_UPDATED', task_updated: { framework_id: { value: task.frameworkId }, status, state: task.state } }));
}
