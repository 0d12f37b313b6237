/**
 * A simulated data centre in one process and in virtual time: Mesos, the infra etcd, containers, gateways, and daemons that run the real
 * statecharts. It checks safety invariants and convergence. All randomness comes from the seed.
 */
import type { InspectionEvent } from 'xstate';
import type { composeCluster } from '../composition.ts';
import { leaseTerms } from '../domain/daemon-lease.ts';
import { type EventCode, type RegentEvent } from '../domain/events/catalog.ts';
import type { KernelPlacement } from '../domain/jupyter/kernels.ts';
import { quorum } from '../domain/etcd/membership.ts';
import { defaultCommands, type StoredCommands } from '../domain/changes/operator-commands.ts';
import type { OnQuorumLoss } from '../domain/etcd/quorum-recovery.ts';
import type { SimContainers } from './containers.ts';
import { SimDaemons, type ClusterActor } from './daemons.ts';
import type { SimEtcd, Truth } from './etcd.ts';
import { SimEtcdClients } from './etcd-clients.ts';
import { SimGateway } from './sim-gateway.ts';
import { SimInfrastructure } from './infrastructure.ts';
import { SimJobs } from './jobs.ts';
import { SimKernels } from './kernels.ts';
import { masterPlace, type SimMesos } from './mesos.ts';
import type { Network, Place } from './network.ts';
import { SafetyChecker } from './safety.ts';
import type { Random } from './random.ts';
import { SlowHost } from './slow-host.ts';
import { SimStore } from './store.ts';
import { SimUser } from './user.ts';
import type { VirtualClock } from './virtual-clock.ts';
import { watchedPorts } from './watched-ports.ts';
import { failedCheck } from './convergence.ts';

export interface WorldOptions {
  readonly seed: number;
  readonly size: number;
  readonly agents: number;
  readonly gateways?: number;
  /** Number of standby daemons. */
  readonly standbys?: number;
  /** Default: true. */
  readonly mayRegainLease?: boolean;
  /** Default: `accept-loss`, because simulated users write to etcd all the time. */
  readonly onQuorumLoss?: OnQuorumLoss;
  /** Default: `leader`. */
  readonly placement?: KernelPlacement;
  /** The only agent that shares the daemons' host, as on servers. By default, all of them may. */
  readonly ownAgent?: string;
  /** Replaces Regent's statecharts, for example with a mutant. */
  readonly compose?: typeof composeCluster;
  /** Called with every line of the event log. */
  readonly onStory?: (line: LogLine) => void;
  /** The cluster's name. Default: `sim`. */
  readonly name?: string;
  /** Another cluster, whose clock, network and Mesos this one shares. */
  readonly beside?: SimWorld;
  /** Creates the inspection observer of each daemon, before its statechart starts. */
  readonly inspect?: (place: Place, actor: () => ClusterActor) => (event: InspectionEvent) => void;
}

/** Retry interval for an operator command that has not been stored yet. */
const commandRetryMs = 1_000;

/** One line of the event log. `atMs` is virtual time. */
export interface LogLine {
  readonly atMs: number;
  readonly source: string;
  readonly sentence: string;
  /** Set if a daemon reported the line. */
  readonly event?: RegentEvent;
  /** The duration of a temporary fault. */
  readonly forMs?: number | undefined;
}

export class SimWorld {
  readonly infrastructure: SimInfrastructure;
  readonly store: SimStore;
  readonly gateways: readonly SimGateway[];
  readonly daemons: SimDaemons;
  readonly size: number;
  readonly name: string;
  readonly story: LogLine[] = [];
  /** Messages of the invariant violations so far. */
  readonly violations: string[] = [];
  readonly user: SimUser;
  readonly kernels: SimKernels;
  readonly jobs: SimJobs;
  readonly etcdClients: SimEtcdClients;
  readonly safety = new SafetyChecker(this, (sentence) => this.violated(sentence));
  readonly slowHost = new SlowHost(this);
  /** The clocks of simulations that only observe this one. They follow its time. */
  readonly observerClocks: VirtualClock[] = [];
  /** The agents whose disk is full, each with the containers that filled it. */
  readonly fullDisks = new Map<Place, readonly string[]>();
  /** The operator's desired settings. Commands are repeated until the infra etcd has stored them. */
  commands: StoredCommands = defaultCommands;
  /** Agents that stay down even after all faults are over, so that Mesos cannot confirm the death of their containers. */
  readonly deadAgents = new Set<Place>();
  /** Virtual time of the latest fault. */
  lastFaultMs = 0;
  /** Virtual time by which the faults so far have struck in full, and the temporary ones have ended. */
  faultsEndMs = 0;
  readonly #onStory: ((line: LogLine) => void) | undefined;

  /** The size in the last scale command that a daemon received. */
  #sizeAskedFor: number;
  /** Whether the last pause or resume command that a daemon received was a pause. It may not be stored yet. */
  #pauseAskedFor = false;
  readonly #drainsAskedFor = new Set<string>();
  /** Whether an operator has confirmed a recovery that has not happened yet. */
  #isLossAccepted = false;

  constructor(options: WorldOptions) {
    const {
      seed,
      size,
      agents,
      gateways = 1,
      standbys = 0,
      onQuorumLoss = 'accept-loss',
      placement = 'leader',
      ownAgent,
      compose,
      inspect,
      onStory,
      name = 'sim',
      beside,
    } = options;
    this.name = name;
    this.#onStory = onStory;
    this.infrastructure = beside?.infrastructure ?? new SimInfrastructure(seed, agents);
    this.size = size;
    this.#sizeAskedFor = size;
    const rules = this.safety.rules();
    this.infrastructure.add(name, {
      ...rules,
      bootstrapping: (initialMember, keys) => {
        rules.bootstrapping(initialMember, keys);
        if (onQuorumLoss !== 'accept-loss' && !this.#isLossAccepted && this.safety.isKeptLogIgnored(keys))
          this.violated(`${initialMember} bootstraps etcd and loses acknowledged writes without confirmation, although a log is left`);
        this.#isLossAccepted = false;
        this.etcdClients.wentBack(keys);
      },
      rebuilding: (survivor, rebuilding) => {
        rules.rebuilding(survivor, rebuilding);
        if (rebuilding.losesWrites && onQuorumLoss !== 'accept-loss' && !this.#isLossAccepted)
          this.violated(`recovery from ${survivor} loses acknowledged writes without confirmation`);
        if (rebuilding.rivals.length > 0 && !this.#isLossAccepted)
          this.violated(`a second etcd cluster is forced from ${survivor}, beside that of ${rebuilding.rivals.join(', ')}`);
        // A repeated attempt keeps its survivor, even if a more up-to-date member has returned since.
        const isRepeated = this.store.survivors.at(-2)?.taskId === survivor;
        this.etcdClients.wentBack(isRepeated ? rebuilding.own : rebuilding.known);
      },
      restored: (_, keys) => this.etcdClients.wentBack(keys),
      etcdDied: (taskId, why) => this.kill(taskId, why),
      rosterReceived: (container) => this.kernels.reconcile(container),
      kernelsSaved: (container) => this.kernels.save(container),
    });
    this.store = new SimStore(this.clock, this.network, { intentDeleted: (taskId) => this.safety.forgotten(taskId) });
    // Only an additional cluster needs a prefix for its place names.
    const prefix = beside === undefined ? '' : `${name}/`;
    this.gateways = Array.from({ length: gateways }, (_, k) => {
      const place = k === 0 ? `${prefix}gateway` : `${prefix}gateway-${k + 1}`;
      this.network.drift(place, this.random.int(-20, 20) / 1_000);
      return new SimGateway(place, this.network, this.store, this.containers, () => this.safety.routeOrder());
    });
    this.daemons = new SimDaemons(this.clock, this.random, this.network, {
      clusterName: name,
      size,
      onQuorumLoss,
      placement,
      ownAgent,
      leaseTerms: leaseTerms(standbys, options.mayRegainLease ?? true),
      compose,
      prefix,
      inspect,
      ports: (place) => {
        const store = this.store.port(place);
        const ports = {
          store,
          scheduler: this.mesos.scheduler(place),
          etcd: this.etcd.port(place),
          shell: this.containers.shell(place, () => store.holdsLease()),
        };
        return watchedPorts(ports, {
          effect: (what) => this.safety.effect(place, what),
          kill: (taskId) => this.safety.kill(place, taskId),
          memberChange: (what) => this.safety.beginChange(place, what),
        });
      },
      jobs: (place) => this.jobs.store.port(place),
      readLoad: () => this.slowHost.counters(),
      decided: (place, event) => {
        this.log(place, event.sentence, { event });
        this.safety.said(place, event);
        if (this.slowHost.isViolatedBy(event)) this.violated(`the host is only slow, but ${place} reports: ${event.sentence}`);
        if (event.code === 'quorum.recovered' || event.code === 'etcd.all_members_lost') this.#isLossAccepted = false;
      },
      failed: (place, error) => this.violated(`the statechart of ${place} failed: ${String(error)}`),
      ended: (place) => this.safety.daemonEnded(place),
    });
    this.daemons.wanted = 1 + standbys;
    this.user = new SimUser(name, this.clock, this.network, this.containers, this.gateways, {
      never: (sentence) => this.violated(sentence),
    });
    this.kernels = new SimKernels(this, seed, (sentence) => this.violated(sentence));
    this.jobs = new SimJobs(this, seed, (sentence) => this.violated(sentence));
    this.etcdClients = new SimEtcdClients(name, this.clock, this.network, this.containers, this.etcd);
  }

  get clock(): VirtualClock {
    return this.infrastructure.clock;
  }

  get random(): Random {
    return this.infrastructure.random;
  }

  get network(): Network {
    return this.infrastructure.network;
  }

  get etcd(): SimEtcd {
    return this.infrastructure.etcd;
  }

  get containers(): SimContainers {
    return this.infrastructure.containers;
  }

  get mesos(): SimMesos {
    return this.infrastructure.mesos;
  }

  /** Starts the daemon and its standbys. */
  startDaemon(): void {
    this.daemons.fill();
  }

  /** The active daemon, or else the oldest one. */
  get daemonPlace(): Place | null {
    const { places } = this.daemons;
    const { inCharge } = this.store;
    return inCharge !== null && places.includes(inCharge) ? inCharge : (places[0] ?? null);
  }

  /** Kills the daemon at `daemonPlace`, without restarting it. */
  killDaemon(): void {
    const place = this.daemonPlace;
    if (place !== null) this.daemons.kill(place);
  }

  /** Restarts missing daemons, as their supervisors would. A dead daemon's lease is revoked at once, as on a single host. */
  restartDaemon(): void {
    const { inCharge } = this.store;
    if (inCharge !== null && !this.daemons.places.includes(inCharge)) this.store.revoke(inCharge);
    this.daemons.fill();
  }

  kill(taskId: string, why = 'TASK_FAILED, killed'): void {
    if (this.containers.kill(taskId)) this.mesos.containerEnded(taskId, why);
  }

  /** The events with this code that daemons have reported, oldest first. */
  eventsOf<Code extends EventCode>(code: Code): readonly RegentEvent<Code>[] {
    return this.story.flatMap(({ event }) => (event?.code === code ? [event as RegentEvent<Code>] : []));
  }

  log(source: string, sentence: string, details: Pick<LogLine, 'event' | 'forMs'> = {}): void {
    const line = { atMs: this.clock.now(), source, sentence, ...details };
    this.story.push(line);
    if (source === 'fault') {
      this.lastFaultMs = line.atMs;
      this.faultsEndMs = Math.max(this.faultsEndMs, line.atMs + (details.forMs ?? 0));
    }
    this.#onStory?.(line);
  }

  /** Sets the operator's desired settings, and repeats the pause, drain and scale commands until they are stored. */
  give(commands: StoredCommands): void {
    this.commands = commands;
    this.#insist(commands);
  }

  /** Simulates `regent recover --yes`. `taskId` is its `--from`. */
  recover(taskId: string | null = null): void {
    this.#isLossAccepted = true;
    if (this.daemons.order(this.daemonPlace, { type: 'etcd.recover', taskId })) this.log('operator', 'confirms the recovery of etcd');
  }

  #insist(commands: StoredCommands): void {
    const { commands: stored } = this.store;
    if (this.commands !== commands || this.daemons.wanted === 0) return;
    const send = (event: Parameters<SimDaemons['order']>[1]): boolean => this.daemons.order(this.daemonPlace, event);
    const drain = commands.drained.filter((hostname) => !stored.drained.includes(hostname));
    // The daemon keeps a drain that it cannot store yet.
    const undrain = [...this.#drainsAskedFor.union(new Set(stored.drained))].filter((hostname) => !commands.drained.includes(hostname));
    const isPauseChanged = stored.isPaused !== commands.isPaused || this.#pauseAskedFor !== commands.isPaused;
    if (isPauseChanged && send({ type: commands.isPaused ? 'cluster.pause' : 'cluster.resume' })) this.#pauseAskedFor = commands.isPaused;
    for (const hostname of drain) if (send({ type: 'agent.drain', hostname })) this.#drainsAskedFor.add(hostname);
    for (const hostname of undrain) if (send({ type: 'agent.undrain', hostname })) this.#drainsAskedFor.delete(hostname);
    const size = commands.size ?? this.size;
    // A scale command that is waiting for etcd to form is not stored yet, but must still be countermanded.
    const isResized = (stored.size ?? this.size) !== size || this.#sizeAskedFor !== size;
    if (isResized && send({ type: 'cluster.scale', size })) this.#sizeAskedFor = size;
    if (isPauseChanged || drain.length + undrain.length > 0 || isResized)
      this.clock.setTimeout(() => this.#insist(commands), commandRetryMs);
  }

  /** Re-evaluates etcd and Mesos. Call it after each change to which places can reach each other. */
  reconsider(): void {
    this.etcd.reconsider();
    this.mesos.reconsider();
  }

  healAll(): void {
    this.give(defaultCommands);
    this.daemons.disarm();
    this.slowHost.end();
    this.fullDisks.clear();
    this.network.healAll();
    this.containers.flaky = 0;
    this.containers.broken = 0;
    this.containers.halfTables = 0;
    this.containers.slowStartMs = 0;
    this.containers.slowRebuildMs = 0;
    this.containers.share.heal();
    for (const gateway of this.gateways) gateway.start();
    this.store.isMute = false;
    this.store.refusedReports = 0;
    this.etcd.lagMs = 0;
    this.etcd.lagging.clear();
    this.mesos.broken.clear();
    this.mesos.failingLaunches = 0;
    this.mesos.droppedLaunches = 0;
    this.mesos.updates.latestMs = 0;
    this.mesos.stalestMs = 0;
    for (const agent of this.mesos.agents.values()) {
      agent.isUp = !this.deadAgents.has(agent.agentId);
      if (agent.isLeaving) this.mesos.maintain(agent, false);
    }
    for (const { taskId } of this.containers.living) this.containers.freeze(taskId, false);
    this.reconsider();
  }

  /** Stops the daemons and the simulated clients. */
  end(): void {
    this.user.leave();
    this.etcdClients.leave();
    this.daemons.wanted = 0;
    for (const place of this.daemons.places) this.daemons.kill(place);
  }

  /**
   * Runs until `done` holds. Returns false if `forMs` passes first or an invariant is violated. All microtasks run between two events, so
   * the order of execution depends only on the seed.
   */
  async run(forMs: number, done: () => boolean = () => false): Promise<boolean> {
    const endMs = this.clock.now() + forMs;
    for (;;) {
      await drainMicrotasks();
      if (this.observerClocks.some((clock) => clock.step(this.clock.now()))) continue;
      this.safety.bytes();
      if (this.violations.length > 0) return false;
      if (done()) return true;
      if (!this.clock.step(endMs)) return false;
    }
  }

  /** Whether all convergence checks pass. */
  isHealthy(): boolean {
    return this.failedCheck() === null;
  }

  /** Describes the first convergence check that fails; `null` if the cluster is healthy. */
  failedCheck(): string | null {
    return failedCheck(this);
  }

  /** The leader and the route as text, for detecting a change that users would notice. */
  get service(): string {
    const { epoch, container } = this.store.route;
    return `${this.leader ?? 'no container'} leads, the route names ${container ?? 'none'} at epoch ${epoch}`;
  }

  /** The actual state of the cluster etcd; `null` without a leader that has a quorum. */
  truth(): Truth | null {
    return this.etcd.truth(this.name);
  }

  get leader(): string | null {
    return this.truth()?.leader ?? null;
  }

  /** Whether etcd would keep its quorum if these containers died in addition to those that are already impaired. */
  canLose(...taskIds: readonly string[]): boolean {
    const truth = this.truth();
    if (truth === null) return false;
    const voters = truth.members.filter(({ isLearner }) => !isLearner);
    const left = voters.filter(
      ({ name }) =>
        !taskIds.includes(name) &&
        !this.safety.isDoomed(name) &&
        this.etcd.runs(name) &&
        !this.containers.all.get(name)?.frozen &&
        this.network.reaches(name, masterPlace),
    );
    return left.length >= quorum(voters.length);
  }

  violated(sentence: string): void {
    this.violations.push(sentence);
    this.log('checker', `INVARIANT VIOLATED: ${sentence}`);
  }
}

/** Waits until the microtask queue is empty. A tick that a microtask schedules runs only after all microtasks, including chained ones. */
function drainMicrotasks(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
