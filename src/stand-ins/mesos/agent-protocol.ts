/**
 * The private protocol between the embedded master and its agents, in place of Mesos's libprocess messages. An agent posts its registration
 * and reads the master's messages from the response stream. It sends its own messages as separate POST requests.
 */
import { decode, encode, type Message } from '../../protocols/mesos/codec.ts';
import type { Resource } from '../../protocols/mesos/generated/messages.ts';
import { resourcesOf } from '../../protocols/mesos/resources.ts';
import { isRecord } from '../../util/json.ts';

export const registerPath = '/embedded/agent/register';
export const reportPath = '/embedded/agent/report';
/** An agent posts `{ agentId }` here in reply to a ping. */
export const pongPath = '/embedded/agent/pong';

export interface AgentTask {
  /** FrameworkInfo, with its id. */
  readonly framework: Message;
  readonly task: Message;
  /** The task's latest state, which may be ahead of `statuses`. */
  readonly state: string;
  /** Status updates sent to the framework, oldest first. The last one may be unacknowledged. */
  readonly statuses: readonly Message[];
}

export interface Registration {
  /** Empty at the first registration. */
  readonly agentId: string;
  readonly hostname: string;
  readonly ip: string;
  readonly port: number;
  readonly resources: readonly Resource[];
  readonly attributes: Readonly<Record<string, string>>;
  /** The tasks that the agent still has. Every registration repeats them. */
  readonly tasks: readonly AgentTask[];
}

/** Master → agent, one JSON object per line. */
export type ToAgent =
  | { readonly type: 'registered'; readonly agentId: string }
  | { readonly type: 'ping' }
  | { readonly type: 'launch'; readonly framework: Message; readonly task: Message }
  /** `graceMs` defaults to the agent's own grace period. */
  | { readonly type: 'kill'; readonly frameworkId: string; readonly taskId: string; readonly graceMs?: number }
  | { readonly type: 'acknowledge'; readonly frameworkId: string; readonly taskId: string; readonly uuid: string }
  /** The framework has resubscribed, so its unacknowledged updates must be sent again. */
  | { readonly type: 'resend'; readonly frameworkId: string }
  | { readonly type: 'endFramework'; readonly frameworkId: string };

/** Agent → master: a status update, sent again until it is acknowledged. */
export interface Report {
  readonly agentId: string;
  readonly frameworkId: string;
  readonly status: Message;
  /** The task's current state, which may be ahead of `status`. */
  readonly latestState: string;
}

/** @throws {Error} if the registration is malformed */
export function readRegistration(value: unknown): Registration {
  const { agentId, hostname, ip, port, resources, attributes, tasks } = object(value);
  for (const text of [agentId, hostname, ip])
    if (typeof text !== 'string') throw new Error('a registration needs agentId, hostname and ip');
  if (typeof port !== 'number' || !Number.isInteger(port)) throw new Error('a registration needs a port');
  if (!Array.isArray(resources) || !Array.isArray(tasks)) throw new Error('a registration needs resources and tasks');
  for (const text of Object.values(object(attributes))) if (typeof text !== 'string') throw new Error('attributes must be strings');
  const agentTasks = (tasks as unknown[]).map((each): AgentTask => {
    const { framework, task, state, statuses } = object(each);
    requireId(object(framework)['id']);
    requireId(object(task)['task_id']);
    if (typeof state !== 'string' || !Array.isArray(statuses)) throw new Error('a task needs a state and statuses');
    for (const status of statuses as unknown[]) object(status);
    return { ...(each as AgentTask), task: withResources(object(task)) };
  });
  return { ...(value as Registration), resources: readResources(resources as unknown[]), tasks: agentTasks };
}

/** @throws {Error} if the report is malformed */
export function readReport(value: unknown): Report {
  const { agentId, frameworkId, status, latestState } = object(value);
  for (const text of [agentId, frameworkId, latestState, object(status)['state'], object(status)['uuid']]) {
    if (typeof text !== 'string') throw new Error('a report needs agentId, frameworkId, latestState, and the status with its uuid');
  }
  requireId(object(status)['task_id']);
  return value as Report;
}

/** Returns the id of the agent that replied to a ping. @throws {Error} if the reply is malformed */
export function readPong(value: unknown): string {
  const { agentId } = object(value);
  if (typeof agentId !== 'string') throw new Error('a pong needs agentId');
  return agentId;
}

const requiredFields: Readonly<Record<ToAgent['type'], readonly string[]>> = {
  registered: ['agentId'],
  ping: [],
  launch: [],
  kill: ['frameworkId', 'taskId'],
  acknowledge: ['frameworkId', 'taskId', 'uuid'],
  resend: ['frameworkId'],
  endFramework: ['frameworkId'],
};

/** @throws {Error} if the message is malformed */
export function readToAgent(value: unknown): ToAgent {
  const message = object(value);
  const type = message['type'];
  if (typeof type !== 'string' || !Object.hasOwn(requiredFields, type)) throw new Error('a message to an agent needs a known type');
  for (const field of requiredFields[type as ToAgent['type']])
    if (typeof message[field] !== 'string') throw new Error(`a ${type} message needs ${field}`);
  if (type === 'launch') {
    requireId(object(message['framework'])['id']);
    requireId(object(message['task'])['task_id']);
    return { ...(value as ToAgent & { type: 'launch' }), task: withResources(object(message['task'])) };
  }
  const { graceMs } = message;
  if (graceMs !== undefined && (typeof graceMs !== 'number' || !(graceMs >= 0)))
    throw new Error('a grace period must be a number of milliseconds');
  return value as ToAgent;
}

function withResources(task: Message): Message {
  const { resources } = task;
  if (resources === undefined) return task;
  if (!Array.isArray(resources)) throw new Error('the resources of a task must be a list');
  return { ...task, resources: readResources(resources) };
}

/** Rejects resources on which later arithmetic would throw. */
function readResources(values: readonly unknown[]): readonly Resource[] {
  try {
    const resources = values.map((value) => decode('Resource', encode('Resource', object(value), 'protobuf'), 'protobuf') as Resource);
    resourcesOf(resources);
    return resources;
  } catch (error) {
    throw new Error(`invalid resources: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
  }
}

function object(value: unknown): Readonly<Record<string, unknown>> {
  if (!isRecord(value)) throw new Error('an object was expected');
  return value;
}

function requireId(value: unknown): void {
  if (typeof object(value)['value'] !== 'string') throw new Error('an id needs a value');
}
