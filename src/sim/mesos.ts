/**
 * A simulated Mesos master with failover, agent loss, tasks and reconciliation (Mesos documentation, "Scheduler HTTP API",
 * "Reconciliation", "High availability framework guide"). Offers, status updates and event streams are in `mesos/`.
 */
import type { SubscriptionCommand, TaskPhase } from '../domain/mesos/observations.ts';
import type { MesosScheduler, TaskInfo } from '../ports/mesos.ts';
import type { SimContainers } from './containers.ts';
import { defectOf } from './images.ts';
import { SimAllocator } from './mesos/allocator.ts';
import {
  masterPlace,
  newsOf,
  newsOfStranger,
  type Framework,
  type Master,
  type SimAgent,
  type SimTask,
  type Subscriber,
} from './mesos/model.ts';
import { schedulerFrom, type MasterCalls } from './mesos/scheduler.ts';
import { SimStreams } from './mesos/streams.ts';
import { SimUpdates } from './mesos/updates.ts';
import type { Network, Place } from './network.ts';
import type { Random } from './random.ts';
import type { VirtualClock } from './virtual-clock.ts';

export { masterPlace, type SimTask } from './mesos/model.ts';

/** Time until the master marks an agent unreachable (`agent_ping_timeout` × `max_agent_ping_timeouts`, shortened). */
const agentTimeoutMs = 5_000;

/** Maximum time that an executor takes to stop its task (`executor_shutdown_grace_period`). */
const executorShutdownMs = 4_000;

export interface MesosRules {
  /** Called when a launch arrives at the master. */
  readonly launching: (taskId: string, tasks: ReadonlyMap<string, SimTask>) => void;
}

export class SimMesos {
  readonly tasks = new Map<string, SimTask>();
  readonly agents = new Map<string, SimAgent>();
  readonly updates: SimUpdates;
  /** Agents on which every launch fails, or starts a container without a network. */
  readonly broken = new Map<Place, 'launches' | 'network'>();
  /** Overrides `agentTimeoutMs` for individual agents. */
  readonly agentTimeoutsMs = new Map<Place, number>();
  /** Probability that a launch fails on the agent. */
  failingLaunches = 0;
  /** Probability that a launch never reaches its agent. */
  droppedLaunches = 0;
  /** Maximum delay of a reconciliation result, which may be stale when it arrives. */
  stalestMs = 0;
  readonly #clock: VirtualClock;
  readonly #random: Random;
  readonly #network: Network;
  readonly #containers: SimContainers;
  readonly #rules: MesosRules;
  readonly #master: Master = { isUp: true, counter: 0, term: 1 };
  readonly #frameworks = new Map<string, Framework>();
  readonly #removed = new Set<string>();
  /** Launches that have not reached their agents yet. */
  readonly #travelling = new Set<SimTask>();
  /** Tasks that have reached their agent, but have no container yet. */
  readonly #preparing = new Set<SimTask>();
  readonly #streams: SimStreams;
  readonly #allocator: SimAllocator;
  readonly #calls: MasterCalls = {
    frameworks: this.#frameworks,
    subscribe: (place, frameworkId, tell, stream) => this.#subscribe(place, frameworkId, tell, stream),
    hungUp: (framework) => this.#streams.end(framework),
    obey: (framework, command) => this.#obey(framework, command),
    launch: (framework, offerId, info) => this.#launch(framework, offerId, info),
    kill: (framework, taskId) => this.#kill(framework, taskId),
    tearDown: (framework) => this.#tearDown(framework),
  };

  constructor(clock: VirtualClock, random: Random, network: Network, containers: SimContainers, rules: MesosRules) {
    this.#clock = clock;
    this.#random = random;
    this.#network = network;
    this.#containers = containers;
    this.#rules = rules;
    this.#streams = new SimStreams(clock, network, this.#master);
    this.#allocator = new SimAllocator(clock, random, this.#master, this.#streams, {
      frameworks: this.#frameworks,
      agents: this.agents,
      // A host that vanished has closed no connection, so the master keeps offering it.
      isReachable: (agent) => this.#isReachable(agent) || this.agentTimeoutsMs.has(agent.agentId),
    });
    this.updates = new SimUpdates(clock, random, this.#streams, this.#frameworks);
  }

  addAgent(agentId: string, cpusMillis: number, memMillis: number): void {
    this.agents.set(agentId, {
      agentId,
      cpusMillis,
      memMillis,
      isUp: true,
      isLeaving: false,
      registration: 'registered',
      silentSinceMs: null,
      tasks: new Set(),
      usedCpusMillis: 0,
      usedMemMillis: 0,
      offerId: null,
      offeredAtMs: 0,
    });
  }

  /** Number of offers that a framework has held for longer than `forMs` without accepting or declining them. */
  offersKept(frameworkId: string | null, forMs: number): number {
    const offers = this.#frameworks.get(frameworkId ?? '')?.offers.values() ?? [];
    return [...offers].filter(({ offeredAtMs }) => this.#clock.now() - offeredAtMs > forMs).length;
  }

  /** Re-evaluates which agents and schedulers are reachable. Call it after any change to the network or to an agent. */
  reconsider(): void {
    for (const agent of this.#master.isUp ? this.agents.values() : []) {
      if (this.#isReachable(agent)) {
        agent.silentSinceMs = null;
        if (agent.registration === 'unreachable') this.#comeBack(agent);
        if (agent.registration === 'recovering') this.#registerSoon(agent);
      } else if (agent.silentSinceMs === null) {
        agent.silentSinceMs = this.#clock.now();
        const since = agent.silentSinceMs;
        this.#clock.setTimeout(
          () => {
            if (agent.silentSinceMs === since && this.#master.isUp) this.#giveUp(agent);
          },
          this.agentTimeoutsMs.get(agent.agentId) ?? agentTimeoutMs,
        );
      }
    }
    this.#streams.reconsider(this.#frameworks.values());
  }

  /** Reports a container's death, whatever its cause, as a terminal status of its task. */
  containerEnded(taskId: string, why: string): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || task.phase === 'ended') return;
    this.#reportLater(task, why, this.#random.int(10, 80));
  }

  /** Ends the tasks whose containers this agent has not started yet, as a power cut does. */
  abortLaunches(agentId: Place, why: string): void {
    for (const task of this.#preparing) {
      if (task.agentId !== agentId) continue;
      this.#preparing.delete(task);
      this.containerEnded(task.taskId, why);
    }
  }

  /**
   * Kills the leading master; a standby takes over after `downMs`. Offers and launches in transit are lost, and the new master knows
   * nothing about an agent until it re-registers.
   */
  failOver(downMs: number): void {
    this.#master.isUp = false;
    this.#master.term += 1;
    for (const agent of this.agents.values()) {
      agent.silentSinceMs = null;
      if (agent.registration === 'registered') agent.registration = 'recovering';
    }
    for (const task of this.#travelling) this.#forget(task);
    this.#travelling.clear();
    for (const framework of this.#frameworks.values()) this.#streams.close(framework, 'the master closed the stream');
    this.#clock.setTimeout(() => {
      this.#master.isUp = true;
      this.reconsider();
    }, downMs);
  }

  /** Stalls the event streams for `forMs` without closing them, then delivers the backlog. */
  stall(forMs: number): boolean {
    return this.#streams.stall(this.#frameworks.values(), forMs);
  }

  rescindAll(): void {
    this.#allocator.rescindAll();
  }

  /** Schedules or cancels maintenance of an agent's host. */
  maintain(agent: SimAgent, isLeaving: boolean): void {
    agent.isLeaving = isLeaving;
    this.#allocator.rescindOf(agent);
  }

  /** Starts the window of the agent's scheduled maintenance. */
  startMaintenance(agent: SimAgent): void {
    for (const framework of this.#frameworks.values())
      for (const [offerId, asked] of framework.inverseOffers)
        if (asked === agent)
          this.#streams.tell(framework, { type: 'mesos.inverseOffers', offers: [{ offerId, agentId: agent.agentId, hasStarted: true }] });
  }

  /** `MARK_AGENT_GONE` for an agent whose process is down: the master forgets its tasks, and the containers keep running. */
  markGone(agentId: string): void {
    const agent = this.agents.get(agentId);
    if (agent === undefined) return;
    agent.isUp = false;
    agent.registration = 'gone';
    this.#allocator.rescindOf(agent);
    for (const task of agent.tasks) {
      this.#forget(task);
      const framework = this.#frameworks.get(task.frameworkId);
      if (framework !== undefined) this.#reconcile(framework, [task]);
    }
  }

  /** Ids of the frameworks that have not yet answered an inverse offer for this agent. */
  askedBack(agent: SimAgent): readonly string[] {
    return [...this.#frameworks.values()].flatMap(({ frameworkId, inverseOffers }) =>
      [...inverseOffers.values()].includes(agent) ? [frameworkId] : [],
    );
  }

  /** The `MesosScheduler` port of the daemon at `from`. */
  scheduler(from: Place): MesosScheduler {
    return schedulerFrom(from, this.#network, this.#master, this.#calls);
  }

  #subscribe(place: Place, frameworkId: string | null, tell: Subscriber['tell'], stream: number): void {
    if (frameworkId !== null && this.#removed.has(frameworkId)) {
      this.#network.send(masterPlace, place, () => tell({ type: 'mesos.error', message: 'Framework has been removed' }));
      return;
    }
    const framework: Framework = this.#frameworks.get(frameworkId ?? '') ?? {
      frameworkId: frameworkId ?? `F-${++this.#master.counter}`,
      subscriber: null,
      isSuppressed: false,
      declined: new Map(),
      tasks: new Set(),
      offers: new Map(),
      inverseOffers: new Map(),
    };
    this.#frameworks.set(framework.frameworkId, framework);
    // A new subscriber with the same framework id evicts the previous one.
    const former = framework.subscriber;
    if (former !== null)
      this.#network.send(masterPlace, former.place, () => former.tell({ type: 'mesos.error', message: 'Framework failed over' }));
    this.#streams.end(framework);
    framework.subscriber = { place, tell, stream, sent: { atMs: 0 }, held: null };
    framework.isSuppressed = false;
    framework.declined.clear();
    this.#streams.tell(framework, { type: 'mesos.subscribed', frameworkId: framework.frameworkId });
    this.updates.deliverAll(framework);
    this.#allocator.allocate();
  }

  #obey(framework: Framework, command: SubscriptionCommand): void {
    switch (command.type) {
      case 'offers.decline':
        for (const offerId of command.offerIds) {
          const agent = framework.offers.get(offerId);
          if (agent === undefined) continue;
          this.#allocator.take(framework, offerId, agent);
          framework.declined.set(agent.agentId, this.#clock.now() + command.refuseSeconds * 1_000);
        }
        this.#clock.setTimeout(() => this.#allocator.allocate(), 2_100);
        break;
      case 'agents.release':
        for (const offerId of command.offerIds) framework.inverseOffers.delete(offerId);
        break;
      case 'offers.revive':
        framework.isSuppressed = false;
        framework.declined.clear();
        this.#allocator.allocate();
        break;
      case 'offers.suppress':
        framework.isSuppressed = true;
        break;
      case 'tasks.reconcile':
        this.#reconcile(framework, command.tasks);
        break;
      case 'task.kill':
        this.#kill(framework, command.taskId);
        break;
    }
  }

  #reconcile(framework: Framework, asked: readonly { readonly taskId: string; readonly agentId: string }[]): void {
    const about = asked.length > 0 ? asked : [...framework.tasks].filter(({ phase }) => phase !== 'ended');
    for (const { taskId, agentId } of about) {
      const known = this.tasks.get(taskId);
      // Mesos does not know the tasks of a framework that was removed.
      const task = known !== undefined && this.#removed.has(known.frameworkId) && known.phase !== 'ended' ? undefined : known;
      if (task !== undefined && task.phase !== 'ended' && this.agents.get(task.agentId)?.registration === 'recovering') continue;
      const news = task === undefined ? newsOfStranger(taskId, this.agents.get(agentId)) : newsOf(task);
      if (news === null) continue;
      const answer = (): void => this.#streams.tell(framework, { type: 'mesos.update', news });
      if (this.stalestMs === 0) answer();
      else this.#clock.setTimeout(answer, this.#random.int(0, this.stalestMs));
    }
  }

  #launch(framework: Framework, offerId: string, info: TaskInfo): void {
    const { value: taskId } = info['task_id'] as { value: string };
    const agent = framework.offers.get(offerId);
    this.#rules.launching(taskId, this.tasks);
    const resources = info['resources'] as readonly { name: string; scalar: { value: number } }[];
    const millis = (name: string): number => Math.round((resources.find((resource) => resource.name === name)?.scalar.value ?? 0) * 1000);
    if (agent === undefined) {
      this.#streams.tell(framework, {
        type: 'mesos.update',
        news: { taskId, phase: 'ended', why: 'TASK_DROPPED, REASON_INVALID_OFFERS', address: null, containerId: null },
      });
      return;
    }
    this.#allocator.take(framework, offerId, agent);
    const { agentId } = agent;
    const task: SimTask = {
      taskId,
      frameworkId: framework.frameworkId,
      agentId,
      cpusMillis: millis('cpus'),
      memMillis: millis('mem'),
      phase: 'starting',
      why: 'TASK_STAGING',
      address: null,
      acknowledged: true,
      acknowledgedAtMs: this.#clock.now(),
    };
    this.tasks.set(taskId, task);
    framework.tasks.add(task);
    agent.tasks.add(task);
    agent.usedCpusMillis += task.cpusMillis;
    agent.usedMemMillis += task.memMillis;
    this.#travelling.add(task);
    this.#allocator.allocate();
    if (this.#random.chance(this.droppedLaunches)) {
      this.#clock.setTimeout(() => this.#update(task, 'ended', 'TASK_DROPPED, REASON_AGENT_DISCONNECTED'), this.#random.int(1, 9_000));
      return;
    }
    const { term } = this.#master;
    const image = (info['container'] as { docker?: { image: string } } | undefined)?.docker?.image ?? '';
    this.#network.send(masterPlace, agentId, () => {
      if (!agent.isUp || term !== this.#master.term) return;
      this.#travelling.delete(task);
      this.#preparing.add(task);
      const slowMs = this.#containers.slowStartMs;
      this.#clock.setTimeout(
        () => {
          if (!this.#preparing.delete(task) || task.phase !== 'starting') return;
          if (defectOf(image) === 'missing' || this.broken.get(agentId) === 'launches' || this.#random.chance(this.failingLaunches))
            return this.#report(agent, () => this.#update(task, 'ended', 'TASK_FAILED, REASON_CONTAINER_LAUNCH_FAILED'));
          const container = this.#containers.run(taskId, agentId, image);
          task.address = container.address;
          if (this.broken.get(agentId) === 'network') this.#network.cut(taskId);
          this.#clock.setTimeout(
            () => {
              this.#report(agent, () => {
                if (container.alive && task.phase === 'starting') this.#update(task, 'running', 'TASK_RUNNING');
              });
            },
            this.#random.int(20, 100),
          );
        },
        slowMs === 0 ? this.#random.int(50, 400) : this.#random.int(400, slowMs),
      );
    });
    // Mesos detects a launch that never arrived when the master reconciles with the agent.
    this.#clock.setTimeout(() => {
      if (this.#travelling.delete(task)) this.#update(task, 'ended', 'TASK_GONE');
    }, 8_000);
  }

  /**
   * Simulates a manual `POST /teardown`. Returns false if the framework does not exist or an agent is disconnected: until that agent is
   * marked unreachable, the master would report its tasks as gone although they still run.
   */
  removeFramework(frameworkId: string | null): boolean {
    const framework = this.#frameworks.get(frameworkId ?? '');
    const isConnected = (agent: SimAgent): boolean => agent.registration === 'registered' && this.#isReachable(agent);
    if (!this.#master.isUp || framework === undefined || this.#removed.has(framework.frameworkId)) return false;
    if (![...this.agents.values()].every(isConnected)) return false;
    this.#tearDown(framework);
    return true;
  }

  /**
   * Ids of the frameworks that were not torn down and have tasks or a scheduler; Mesos keeps those for years. Empty ones are ignored,
   * because a daemon that is killed before it stores its framework id leaves one behind.
   */
  frameworksLeft(): readonly string[] {
    const isUsed = ({ tasks, subscriber }: Framework): boolean => subscriber !== null || [...tasks].some(({ phase }) => phase !== 'ended');
    return [...this.#frameworks.values()]
      .filter((framework) => !this.#removed.has(framework.frameworkId) && isUsed(framework))
      .map(({ frameworkId }) => frameworkId);
  }

  isRemoved(frameworkId: string): boolean {
    return this.#removed.has(frameworkId);
  }

  /** Removes the framework. Each executor stops its task after its own delay, even if its agent fails meanwhile. */
  #tearDown(framework: Framework): void {
    this.#removed.add(framework.frameworkId);
    for (const task of framework.tasks)
      if (task.phase !== 'ended')
        this.#clock.setTimeout(() => this.#end(task, 'the framework was torn down'), this.#random.int(10, executorShutdownMs));
    const { subscriber } = framework;
    if (subscriber !== null)
      this.#network.send(masterPlace, subscriber.place, () =>
        subscriber.tell({ type: 'mesos.error', message: 'Framework has been removed' }),
      );
    this.#streams.close(framework, 'torn down');
  }

  #kill(framework: Framework, taskId: string): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || (this.#removed.has(task.frameworkId) && task.phase !== 'ended')) {
      const news = newsOfStranger(taskId, task === undefined ? undefined : this.agents.get(task.agentId));
      if (news !== null) this.#streams.tell(framework, { type: 'mesos.update', news });
      return;
    }
    if (task.phase === 'ended' || task.phase === 'unreachable') {
      this.#streams.tell(framework, { type: 'mesos.update', news: newsOf(task) });
      return;
    }
    if (this.agents.get(task.agentId)?.registration === 'recovering') return;
    this.#network.send(masterPlace, task.agentId, () => {
      if (this.agents.get(task.agentId)?.isUp === true) this.#end(task, 'TASK_KILLED');
    });
  }

  #end(task: SimTask, why: string): void {
    this.#containers.kill(task.taskId);
    this.#reportLater(task, why, this.#random.int(5, 60));
  }

  #update(task: SimTask, phase: TaskPhase, why: string): void {
    if (task.phase === 'ended') return;
    if (phase === 'ended' && this.#containers.all.get(task.taskId)?.alive === true) this.#containers.kill(task.taskId);
    task.phase = phase;
    task.why = why;
    task.acknowledged = false;
    this.updates.deliver(task);
    if (phase === 'ended') this.#release(task);
  }

  /** Delivers an agent's report as soon as the agent is registered with a master and can reach it. */
  #report(agent: SimAgent, tell: () => void): void {
    if (this.#master.isUp && agent.registration === 'registered' && this.#isReachable(agent)) tell();
    else this.#clock.setTimeout(() => this.#report(agent, tell), 500);
  }

  /** Has the task's agent report a terminal status after `afterMs`. */
  #reportLater(task: SimTask, why: string, afterMs: number): void {
    const agent = this.agents.get(task.agentId);
    if (agent !== undefined) this.#clock.setTimeout(() => this.#report(agent, () => this.#update(task, 'ended', why)), afterMs);
  }

  /** Drops the task from the master's state without a status update. */
  #forget(task: SimTask): void {
    this.tasks.delete(task.taskId);
    task.phase = 'ended';
    this.#release(task);
  }

  #release(task: SimTask): void {
    this.#travelling.delete(task);
    this.#frameworks.get(task.frameworkId)?.tasks.delete(task);
    const agent = this.agents.get(task.agentId);
    if (agent?.tasks.delete(task) === true) {
      agent.usedCpusMillis -= task.cpusMillis;
      agent.usedMemMillis -= task.memMillis;
    }
    this.#allocator.allocate();
  }

  #isReachable(agent: SimAgent): boolean {
    return agent.isUp && this.#network.reaches(masterPlace, agent.agentId) && this.#network.reaches(agent.agentId, masterPlace);
  }

  #giveUp(agent: SimAgent): void {
    if (agent.registration === 'gone') return;
    agent.registration = 'unreachable';
    for (const framework of this.#frameworks.values()) this.#streams.tell(framework, { type: 'mesos.failure', agentId: agent.agentId });
    for (const task of agent.tasks) this.#update(task, 'unreachable', 'TASK_UNREACHABLE, REASON_AGENT_REMOVED');
  }

  /** Re-registers an agent with the new master after a random delay. */
  #registerSoon(agent: SimAgent): void {
    const { term } = this.#master;
    this.#clock.setTimeout(
      () => {
        if (term !== this.#master.term || agent.registration !== 'recovering' || !this.#isReachable(agent)) return;
        agent.registration = 'registered';
        this.#allocator.allocate();
      },
      this.#random.int(5, 1_500),
    );
  }

  #comeBack(agent: SimAgent): void {
    agent.registration = 'registered';
    for (const task of agent.tasks) {
      if (task.phase !== 'unreachable') continue;
      if (this.#containers.all.get(task.taskId)?.alive === true) this.#update(task, 'running', 'TASK_RUNNING');
      else this.#update(task, 'ended', 'TASK_GONE');
    }
    this.#allocator.allocate();
  }
}
