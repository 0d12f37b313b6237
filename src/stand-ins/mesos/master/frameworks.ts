/** The master's handling of frameworks: subscription, failover, removal and scheduler calls. */
import type { Message } from '../../../protocols/mesos/codec.ts';
import { add, noResources, subtract } from '../../../protocols/mesos/resources.ts';
import { timeInfo, maxTimerMs } from '../clock.ts';
import type { Allocator } from './allocator.ts';
import { isTerminal, roleOf, valueOf, type Framework, type FrameworkStream, type Offer, type Records, type Task } from './records.ts';
import type { Maintenance } from './maintenance.ts';
import { validateFramework, validateUpdate } from './framework-info.ts';
import { latestStatus, lostState, masterStatus, recordStatus, sendStatusUpdate } from './statuses.ts';
import { checkTask } from './task-info.ts';
import { frameworkMessage, taskMessage } from './operator-view.ts';

const heartbeatIntervalSeconds = 15;

export interface FrameworksOptions {
  readonly masterInfo: Message;
  /** Agents that were admitted before this master was elected and have not reregistered yet. */
  readonly recoveredAgents: ReadonlySet<string>;
}

export class Frameworks {
  readonly #records: Records;
  readonly #allocator: Allocator;
  readonly #maintenance: Maintenance;
  readonly #options: FrameworksOptions;
  #next = 0;

  constructor(records: Records, allocator: Allocator, maintenance: Maintenance, options: FrameworksOptions) {
    this.#records = records;
    this.#allocator = allocator;
    this.#maintenance = maintenance;
    this.#options = options;
  }

  /** Subscribes a framework, replacing any existing subscription. If it is invalid, sends an ERROR event and returns `null`. */
  subscribe(info: Message, suppressedRoles: readonly string[], stream: FrameworkStream): Framework | null {
    const error =
      validateFramework(info, suppressedRoles, (frameworkId) => this.#records.isCompleted(frameworkId)) ??
      validateUpdate(this.#records.frameworks.get(valueOf(info['id']))?.info, info);
    if (error !== null) {
      stream.send({ type: 'ERROR', error: { message: error } });
      stream.end();
      return null;
    }
    const requestedId = valueOf(info['id']);
    const id = requestedId === '' ? `${String(this.#options.masterInfo['id'])}-${String(this.#next++).padStart(4, '0')}` : requestedId;
    const known = this.#records.frameworks.get(id);
    const framework = known ?? this.recover({ ...info, id: { value: id } });
    if (framework.stream !== null) {
      framework.stream.send({ type: 'ERROR', error: { message: 'Framework failed over' } });
      framework.stream.end();
    }
    clearTimeout(framework.failoverTimer);
    framework.info = { ...info, id: { value: id } };
    framework.stream = stream;
    framework.isSuppressed = suppressedRoles.includes(roleOf(framework));
    framework.filters = [];
    framework.inverseOffers.clear();
    if (known !== undefined) framework.reregisteredAt = timeInfo();
    this.#dropOffers(framework);
    stream.send({
      type: 'SUBSCRIBED',
      subscribed: {
        framework_id: { value: id },
        heartbeat_interval_seconds: heartbeatIntervalSeconds,
        master_info: this.#options.masterInfo,
      },
    });
    stream.send({ type: 'HEARTBEAT' });
    this.#records.observe(() =>
      known === undefined
        ? { type: 'FRAMEWORK_ADDED', framework_added: { framework: frameworkMessage(framework) } }
        : { type: 'FRAMEWORK_UPDATED', framework_updated: { framework: frameworkMessage(framework) } },
    );
    if (known === undefined) this.#allocator.allocateSoon();
    else for (const agent of this.#records.agents.values()) agent.send?.({ type: 'resend', frameworkId: id });
    return framework;
  }

  /** Creates the record of a framework that has no subscription yet, such as one known only from an agent's tasks. */
  recover(info: Message): Framework {
    const registeredAt = timeInfo();
    const framework: Framework = {
      id: valueOf(info['id']),
      info,
      stream: null,
      isSuppressed: false,
      filters: [],
      registeredAt,
      reregisteredAt: registeredAt,
      unregisteredAt: null,
      tasks: new Map(),
      offers: new Set(),
      completedTasks: [],
      inverseOffers: new Map(),
    };
    this.#records.frameworks.set(framework.id, framework);
    return framework;
  }

  /** Handles the end of a framework's stream. The framework is removed unless it resubscribes within its failover timeout. */
  disconnected(framework: Framework, streamId: string): void {
    if (framework.stream?.streamId !== streamId) return;
    framework.stream = null;
    this.#dropOffers(framework);
    this.#removeAfter(framework, Number(framework.info['failover_timeout'] ?? 0) * 1000);
  }

  #removeAfter(framework: Framework, leftMs: number): void {
    const next = (): void => (leftMs > maxTimerMs ? this.#removeAfter(framework, leftMs - maxTimerMs) : this.remove(framework));
    framework.failoverTimer = setTimeout(next, Math.min(leftMs, maxTimerMs)).unref();
  }

  /** Returns the framework that makes a call, or an error message if its id or stream id is not valid. */
  find(id: string, streamId: string | undefined): Framework | string {
    const framework = this.#records.frameworks.get(id);
    if (framework === undefined) return 'Framework cannot be found';
    if (framework.stream === null) return 'Framework is not subscribed';
    if (streamId === undefined) return "All non-subscribe calls should include the 'Mesos-Stream-Id' header";
    if (framework.stream.streamId !== streamId) {
      return `The stream ID '${streamId}' included in this request didn't match the stream ID currently associated with framework ID ${id}`;
    }
    return framework;
  }

  /** Handles UPDATE_FRAMEWORK. Returns an error message, or `null` on success. */
  update(framework: Framework, { framework_info: info, suppressed_roles: suppressed }: Message): string | null {
    const suppressedRoles = (suppressed as string[] | undefined) ?? [];
    const error = validateFramework(info as Message, suppressedRoles, () => false) ?? validateUpdate(framework.info, info as Message);
    if (error !== null) return error;
    framework.info = { ...(info as Message), id: { value: framework.id } };
    framework.isSuppressed = suppressedRoles.includes(roleOf(framework));
    this.#records.observe(() => ({ type: 'FRAMEWORK_UPDATED', framework_updated: { framework: frameworkMessage(framework) } }));
    if (!framework.isSuppressed) this.#allocator.allocateSoon();
    return null;
  }

  /** Handles any call except SUBSCRIBE and UPDATE_FRAMEWORK. The caller must have validated the framework with `find`. */
  call(framework: Framework, call: Message): void {
    const payload = (call[String(call['type']).toLowerCase()] ?? {}) as Message;
    switch (call['type']) {
      case 'TEARDOWN':
        return this.remove(framework);
      case 'ACCEPT':
        return this.#accept(framework, payload);
      case 'DECLINE':
        return this.#decline(framework, payload);
      case 'ACCEPT_INVERSE_OFFERS':
        return this.#maintenance.answer(framework, 'ACCEPT', payload);
      case 'DECLINE_INVERSE_OFFERS':
        return this.#maintenance.answer(framework, 'DECLINE', payload);
      case 'REVIVE':
        if (!coversRole(framework, payload)) return;
        framework.isSuppressed = false;
        framework.filters = [];
        return this.#allocator.allocateSoon();
      case 'SUPPRESS':
        if (coversRole(framework, payload)) framework.isSuppressed = true;
        return;
      case 'ACKNOWLEDGE':
        return this.#acknowledge(framework, payload);
      case 'RECONCILE':
        return this.#reconcile(framework, payload);
      case 'KILL':
        return this.#kill(framework, payload);
      default:
        // SHUTDOWN, MESSAGE and REQUEST are accepted but have no effect, because there are no custom executors.
        return;
    }
  }

  /** Removes a framework, drops its offers and kills its tasks. */
  remove(framework: Framework): void {
    framework.stream?.end();
    framework.stream = null;
    clearTimeout(framework.failoverTimer);
    framework.unregisteredAt = timeInfo();
    this.#dropOffers(framework);
    for (const task of framework.tasks.values()) {
      if (!isTerminal(task.state)) task.state = 'TASK_KILLED';
      recordStatus(
        this.#records,
        task,
        masterStatus(task.taskId, 'TASK_KILLED', 'REASON_FRAMEWORK_REMOVED', `Framework ${framework.id} removed`, task.agentId),
      );
      this.#records.completeTask(framework, task);
    }
    this.#records.completeFramework(framework);
    for (const agent of this.#records.agents.values()) agent.send?.({ type: 'endFramework', frameworkId: framework.id });
    this.#records.observe(() => ({ type: 'FRAMEWORK_REMOVED', framework_removed: { framework_info: framework.info } }));
  }

  #accept(framework: Framework, accept: Message): void {
    const ids = ((accept['offer_ids'] as Message[] | undefined) ?? []).map(valueOf);
    const operations = (accept['operations'] as Message[] | undefined) ?? [];
    const tasks = operations.flatMap((operation) =>
      operation['type'] === 'LAUNCH' ? (((operation['launch'] as Message | undefined)?.['task_infos'] as Message[] | undefined) ?? []) : [],
    );
    const offers = [...new Set(ids)]
      .map((id) => this.#records.offers.get(id))
      .filter((offer): offer is Offer => offer?.frameworkId === framework.id);
    for (const offer of offers) this.#records.dropOffer(offer);
    const invalid = invalidOffers(ids, offers);
    if (invalid !== null) {
      const state = lostState(framework, 'TASK_DROPPED');
      const message = `Task launched with invalid offers: ${invalid}`;
      for (const { task_id, agent_id } of tasks)
        sendStatusUpdate(framework, masterStatus(valueOf(task_id), state, 'REASON_INVALID_OFFERS', message, valueOf(agent_id)));
      return;
    }
    const agentId = offers[0]?.agentId ?? '';
    const role = roleOf(framework);
    let left = offers.reduce((sum, { resources }) => add(sum, resources), noResources);
    for (const info of tasks) {
      const taskId = valueOf(info['task_id']);
      const needed = checkTask(info, { agentId, role, left, isKnown: (id) => framework.tasks.has(id) });
      if (typeof needed === 'string') {
        // As in the real master, the status carries the agent id from the task, not from the offer.
        sendStatusUpdate(framework, masterStatus(taskId, 'TASK_ERROR', 'REASON_TASK_INVALID', needed, valueOf(info['agent_id'])));
        continue;
      }
      left = subtract(left, needed);
      const task: Task = {
        info,
        taskId,
        frameworkId: framework.id,
        agentId,
        role,
        resources: needed,
        state: 'TASK_STAGING',
        update: null,
        statuses: [],
      };
      this.#records.addTask(framework, task);
      this.#records.observe(() => ({ type: 'TASK_ADDED', task_added: { task: taskMessage(task) } }));
      this.#records.agents.get(agentId)?.send?.({ type: 'launch', framework: framework.info, task: info });
    }
    this.#allocator.filter(framework, agentId, left, accept['filters'] as Message | undefined);
  }

  #decline(framework: Framework, decline: Message): void {
    for (const id of ((decline['offer_ids'] as Message[] | undefined) ?? []).map(valueOf)) {
      const offer = this.#records.offers.get(id);
      if (offer?.frameworkId !== framework.id) continue;
      this.#records.dropOffer(offer);
      this.#allocator.filter(framework, offer.agentId, offer.resources, decline['filters'] as Message | undefined);
    }
  }

  #acknowledge(framework: Framework, acknowledge: Message): void {
    const taskId = valueOf(acknowledge['task_id']);
    const uuid = String(acknowledge['uuid']);
    this.#records.agents.get(valueOf(acknowledge['agent_id']))?.send?.({ type: 'acknowledge', frameworkId: framework.id, taskId, uuid });
    const task = framework.tasks.get(taskId);
    if (task !== undefined && task.update?.uuid === uuid && isTerminal(task.update.state)) this.#records.completeTask(framework, task);
  }

  #reconcile(framework: Framework, reconcile: Message): void {
    const latest = (task: Task): void =>
      sendStatusUpdate(framework, latestStatus(task, 'REASON_RECONCILIATION', 'Reconciliation: Latest task state'));
    const requested = (reconcile['tasks'] as Message[] | undefined) ?? [];
    if (requested.length === 0) for (const task of framework.tasks.values()) latest(task);
    for (const { task_id, agent_id } of requested) {
      const task = framework.tasks.get(valueOf(task_id));
      if (task !== undefined) latest(task);
      // Send nothing if an agent that has not reregistered since the master's election may still report the task.
      else if (!this.#mayCome(valueOf(agent_id))) this.#tellUnknown(framework, valueOf(task_id), valueOf(agent_id));
    }
  }

  #kill(framework: Framework, kill: Message): void {
    const taskId = valueOf(kill['task_id']);
    const task = framework.tasks.get(taskId);
    if (task === undefined) {
      const agentId = valueOf(kill['agent_id']);
      if (!this.#mayCome(agentId)) this.#tellUnknown(framework, taskId, agentId);
      return;
    }
    const policy = (kill['kill_policy'] ?? task.info['kill_policy']) as { grace_period?: { nanoseconds?: number | string } } | undefined;
    const grace = policy?.grace_period?.nanoseconds;
    this.#records.agents
      .get(task.agentId)
      ?.send?.({ type: 'kill', frameworkId: framework.id, taskId, ...(grace === undefined ? {} : { graceMs: Number(grace) / 1e6 }) });
  }

  #mayCome(agentId: string): boolean {
    const { recoveredAgents } = this.#options;
    return agentId === '' ? recoveredAgents.size > 0 : recoveredAgents.has(agentId);
  }

  /** Reports an unknown task according to its agent's state. If the agent is registered, the task is certainly gone. */
  #tellUnknown(framework: Framework, taskId: string, agentId: string): void {
    const agent = this.#records.agents.get(agentId);
    const [state, message] =
      agent === undefined
        ? (['TASK_UNKNOWN', 'Task is unknown'] as const)
        : agent.isUnreachable
          ? (['TASK_UNREACHABLE', 'Task is unreachable'] as const)
          : (['TASK_GONE', 'Task is unknown to the agent'] as const);
    sendStatusUpdate(
      framework,
      masterStatus(taskId, lostState(framework, state), 'REASON_RECONCILIATION', `Reconciliation: ${message}`, agentId),
    );
  }

  #dropOffers(framework: Framework): void {
    for (const offer of framework.offers) this.#records.dropOffer(offer);
  }
}

/** Whether a REVIVE or SUPPRESS call covers the framework's role. An empty list covers all roles. */
function coversRole(framework: Framework, { roles }: Message): boolean {
  const named = (roles as string[] | undefined) ?? [];
  return named.length === 0 || named.includes(roleOf(framework));
}

/** Returns an error message if these offers cannot be accepted together. The checks are in the real master's order. */
function invalidOffers(ids: readonly string[], offers: readonly Offer[]): string | null {
  if (ids.length === 0) return 'No offers specified';
  const duplicate = ids.find((id, k) => ids.indexOf(id) !== k);
  if (duplicate !== undefined) return `Duplicate offer ${duplicate} in offer list`;
  const gone = ids.find((id) => !offers.some((offer) => offer.id === id));
  if (gone !== undefined) return `Offer ${gone} is no longer valid`;
  const other = offers.find(({ agentId }) => agentId !== offers[0]?.agentId);
  return other === undefined
    ? null
    : `Aggregated offers must belong to one single agent. Offer ${other.id} uses agent ${other.agentId} and agent ${offers[0]?.agentId}`;
}
