/** Types and helpers that the parts of the simulated Mesos share. */
import type { SubscriptionEvent, TaskStatusUpdate, TaskPhase } from '../../domain/mesos/observations.ts';
import { classifyTaskState } from '../../domain/mesos/task-states.ts';
import type { Place } from '../network.ts';

export const masterPlace = 'mesos';
/** Timeout of a call to the master. */
export const callTimeoutMs = 10_000;

/** The state of the leading master that all parts need. */
export interface Master {
  isUp: boolean;
  /** Source of unique framework, offer and stream ids. */
  counter: number;
  /** Increases with each failover, so that messages from an earlier master can be dropped. */
  term: number;
}

export interface SimAgent {
  readonly agentId: Place;
  readonly cpusMillis: number;
  readonly memMillis: number;
  /** Whether the agent process is running. Its containers survive without it. */
  isUp: boolean;
  /** Whether maintenance is scheduled for its host. */
  isLeaving: boolean;
  /** `recovering` means that it has not yet re-registered after a failover, so the new master does not know its tasks. */
  registration: 'registered' | 'unreachable' | 'recovering' | 'gone';
  silentSinceMs: number | null;
  /** Its non-terminal tasks. */
  readonly tasks: Set<SimTask>;
  usedCpusMillis: number;
  usedMemMillis: number;
  /** The outstanding offer of its free resources. */
  offerId: string | null;
  offeredAtMs: number;
}

/** The Mesos framework of one cluster. */
export interface Framework {
  readonly frameworkId: string;
  subscriber: Subscriber | null;
  isSuppressed: boolean;
  /** Decline filters: by agent id, the time until which the framework gets no offer. */
  readonly declined: Map<string, number>;
  readonly tasks: Set<SimTask>;
  readonly offers: Map<string, SimAgent>;
  /** Unanswered inverse offers, by offer id. */
  readonly inverseOffers: Map<string, SimAgent>;
}

export interface SimTask {
  readonly taskId: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly cpusMillis: number;
  readonly memMillis: number;
  phase: TaskPhase;
  why: string;
  address: string | null;
  /** Whether the latest status update was acknowledged. It is retried until then. */
  acknowledged: boolean;
  acknowledgedAtMs: number;
}

export interface Subscriber {
  readonly place: Place;
  readonly tell: (event: SubscriptionEvent) => void;
  readonly stream: number;
  /** Arrival time of the stream's latest event, which keeps later events in order. */
  readonly sent: { atMs: number };
  /** The backlog of a stalled stream; `null` while it is not stalled. */
  held: (() => void)[] | null;
}

export function newsOf({ taskId, phase, why, address }: SimTask): TaskStatusUpdate {
  return { taskId, phase, why, address, containerId: null };
}

function unknownTask(taskId: string): TaskStatusUpdate {
  return { taskId, phase: 'unknown', why: 'TASK_UNKNOWN, REASON_RECONCILIATION', address: null, containerId: null };
}

/** The status that the master reports for an unknown task, which depends on the named agent's state (Mesos, "Reconciliation"). */
export function newsOfStranger(taskId: string, agent: SimAgent | undefined): TaskStatusUpdate | null {
  if (agent === undefined) return unknownTask(taskId);
  switch (agent.registration) {
    // The agent may still re-register with the task, so the master does not reply.
    case 'recovering':
      return null;
    case 'unreachable':
      return { ...unknownTask(taskId), phase: 'unreachable', why: 'TASK_UNREACHABLE, REASON_RECONCILIATION' };
    case 'gone':
      return { ...unknownTask(taskId), ...classifyTaskState('TASK_GONE_BY_OPERATOR'), why: 'TASK_GONE_BY_OPERATOR' };
    case 'registered':
      return { ...unknownTask(taskId), phase: 'ended', why: 'TASK_GONE, REASON_RECONCILIATION' };
  }
}
