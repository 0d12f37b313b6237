/** The master's in-memory state: agents, frameworks, tasks and offers. */
import type { Message } from '../../../protocols/mesos/codec.ts';
import type { Resources } from '../../../protocols/mesos/resources.ts';
import type { Registration, ToAgent } from '../agent-protocol.ts';
import type { TimeInfo } from '../clock.ts';

const terminal = new Set([
  'TASK_FINISHED',
  'TASK_FAILED',
  'TASK_KILLED',
  'TASK_ERROR',
  'TASK_LOST',
  'TASK_DROPPED',
  'TASK_GONE',
  'TASK_GONE_BY_OPERATOR',
]);
export const isTerminal = (state: string): boolean => terminal.has(state);

const maxCompletedFrameworks = 50;
const maxCompletedTasks = 1_000;

export interface Task {
  readonly info: Message;
  readonly taskId: string;
  readonly frameworkId: string;
  readonly agentId: string;
  /** Role that the resources were allocated to. */
  readonly role: string;
  readonly resources: Resources;
  /** The latest state that the agent reported. It may be ahead of `update`. */
  state: string;
  /** The last update sent to the framework. The agent sends no later one until this is acknowledged. */
  update: { readonly state: string; readonly uuid: string } | null;
  readonly statuses: Message[];
}

export interface Offer {
  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly role: string;
  readonly resources: Resources;
}

export interface Agent {
  readonly id: string;
  registration: Registration;
  total: Resources;
  attributes: readonly Message[];
  send: ((message: ToAgent) => void) | null;
  readonly registeredAt: TimeInfo;
  reregisteredAt: TimeInfo;
  lostTimer?: NodeJS.Timeout;
  /** Closes the agent's connection, which makes it reregister. */
  hangUp: () => void;
  /** Number of pings since the agent's last reply. */
  unanswered: number;
  isUnreachable: boolean;
  readonly tasks: Set<Task>;
  readonly offers: Set<Offer>;
}

export interface FrameworkStream {
  readonly streamId: string;
  send(event: Message): void;
  end(): void;
}

export interface Framework {
  readonly id: string;
  info: Message;
  stream: FrameworkStream | null;
  isSuppressed: boolean;
  filters: { readonly agentId: string; readonly resources: Resources; readonly untilMs: number }[];
  failoverTimer?: NodeJS.Timeout;
  readonly registeredAt: TimeInfo;
  reregisteredAt: TimeInfo;
  unregisteredAt: TimeInfo | null;
  readonly tasks: Map<string, Task>;
  readonly offers: Set<Offer>;
  readonly completedTasks: Task[];
  /** The latest inverse offer and its response, by agent id. */
  readonly inverseOffers: Map<string, InverseOfferState>;
}

export interface InverseOfferState {
  readonly id: string;
  readonly status: 'UNKNOWN' | 'ACCEPT' | 'DECLINE';
  /** The inverse offer is not repeated before this time, on the `performance.now()` clock. */
  readonly untilMs: number;
  readonly timestamp: TimeInfo;
}

type Value = { readonly value: string };
export const valueOf = (field: unknown): string => (field as Value | undefined)?.value ?? '';

export function roleOf({ info }: Framework): string {
  return (info['roles'] as readonly string[] | undefined)?.[0] ?? (info['role'] as string | undefined) ?? '*';
}

/** All records, and the operator API's subscribers that observe their changes. */
export class Records {
  readonly agents = new Map<string, Agent>();
  readonly frameworks = new Map<string, Framework>();
  readonly completedFrameworks: Framework[] = [];
  readonly offers = new Map<string, Offer>();
  readonly observers = new Set<(event: Message) => void>();

  observe(event: () => Message): void {
    if (this.observers.size === 0) return;
    const told = event();
    for (const observer of this.observers) observer(told);
  }

  addTask(framework: Framework, task: Task): void {
    framework.tasks.set(task.taskId, task);
    this.agents.get(task.agentId)?.tasks.add(task);
  }

  completeTask(framework: Framework, task: Task): void {
    framework.tasks.delete(task.taskId);
    this.agents.get(task.agentId)?.tasks.delete(task);
    framework.completedTasks.push(task);
    if (framework.completedTasks.length > maxCompletedTasks) framework.completedTasks.shift();
  }

  addOffer(offer: Offer): void {
    this.offers.set(offer.id, offer);
    this.agents.get(offer.agentId)?.offers.add(offer);
    this.frameworks.get(offer.frameworkId)?.offers.add(offer);
  }

  dropOffer(offer: Offer): void {
    this.offers.delete(offer.id);
    this.agents.get(offer.agentId)?.offers.delete(offer);
    this.frameworks.get(offer.frameworkId)?.offers.delete(offer);
  }

  completeFramework(framework: Framework): void {
    this.frameworks.delete(framework.id);
    this.completedFrameworks.push(framework);
    if (this.completedFrameworks.length > maxCompletedFrameworks) this.completedFrameworks.shift();
  }

  isCompleted(frameworkId: string): boolean {
    return this.completedFrameworks.some(({ id }) => id === frameworkId);
  }
}
