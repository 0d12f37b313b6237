/** What each Mesos task state proves about a container. */
import type { TaskStatusUpdate, TaskPhase } from './observations.ts';

const phases: Readonly<Record<string, TaskPhase>> = {
  TASK_STAGING: 'starting',
  TASK_STARTING: 'starting',
  TASK_RUNNING: 'running',
  TASK_KILLING: 'running',
  TASK_UNREACHABLE: 'unreachable',
  TASK_UNKNOWN: 'unknown',
};

export function classifyTaskState(state: string): Pick<TaskStatusUpdate, 'phase' | 'isMarkedGone'> {
  // Mesos does not check that an agent has stopped before it marks it gone.
  if (state === 'TASK_GONE_BY_OPERATOR') return { phase: 'unreachable', isMarkedGone: true };
  return { phase: phases[state] ?? 'ended' };
}
