/** Simulated daemon processes. They run the real statecharts, can be killed or frozen at any step, and can run concurrently. */
import { createActor, type Actor, type EventFromLogic, type InspectionEvent } from 'xstate';
import { composeCluster, isHostOverloaded } from '../composition.ts';
import type { LeaseTerms } from '../domain/daemon-lease.ts';
import { createEvent, type RegentEvent } from '../domain/events/catalog.ts';
import type { KernelPlacement } from '../domain/jupyter/kernels.ts';
import type { OnQuorumLoss } from '../domain/etcd/quorum-recovery.ts';
import type { ContainerSpec } from '../domain/containers/container-spec.ts';
import type { LoadCounters } from '../domain/monitoring/host-load.ts';
import type { JobStore } from '../ports/job-store.ts';
import type { Ports } from '../ports/ports.ts';
import type { Network, Place } from './network.ts';
import type { Random } from './random.ts';
import type { VirtualClock } from './virtual-clock.ts';

export type ClusterActor = Actor<ReturnType<typeof composeCluster>>;

export interface DaemonRules {
  readonly clusterName: string;
  readonly size: number;
  /** Creates the ports of the daemon at this place. */
  readonly ports: (place: Place) => Ports;
  readonly jobs: (place: Place) => JobStore;
  readonly readLoad: () => LoadCounters;
  readonly decided: (place: Place, event: RegentEvent) => void;
  readonly failed: (place: Place, error: unknown) => void;
  /** Called when a daemon has exited or was killed. */
  readonly ended: (place: Place) => void;
  readonly inspect?: ((place: Place, actor: () => ClusterActor) => (event: InspectionEvent) => void) | undefined;
  readonly onQuorumLoss: OnQuorumLoss;
  readonly placement: KernelPlacement;
  readonly ownAgent: string | undefined;
  readonly leaseTerms: LeaseTerms;
  /** Prefix of this cluster's place names, which separates clusters that share a network. */
  readonly prefix: string;
  /** Replaces Regent's statecharts, for example with a mutant. */
  readonly compose?: typeof composeCluster | undefined;
}

/** The resources that each simulated container requests. */
const need = { cpusMillis: 500, memMillis: 512_000 };
export const initialSpec: ContainerSpec = { ...need, image: 'node' };
/** Delay before the supervisor restarts a daemon that exited. */
const restartDelayMs = 300;
/** Maximum drift of a daemon's clock, as a fraction of real time. */
const maxDrift = 0.02;

export class SimDaemons {
  /** Desired number of daemons, including standbys. */
  wanted = 1;
  /** Number of daemons that cannot restart because their hosts are lost. */
  away = 0;
  /** Whether a daemon has torn down the cluster. */
  isTornDown = false;
  /** Virtual time at which a daemon last exited by itself. */
  lastExitMs = 0;
  readonly #running = new Map<Place, ClusterActor>();
  readonly #clock: VirtualClock;
  readonly #random: Random;
  readonly #network: Network;
  readonly #rules: DaemonRules;
  #count = 0;
  #armed: { readonly place: Place; sends: number } | null = null;

  constructor(clock: VirtualClock, random: Random, network: Network, rules: DaemonRules) {
    this.#clock = clock;
    this.#random = random;
    this.#network = network;
    this.#rules = rules;
  }

  /** Places of the running or frozen daemons, oldest first. */
  get places(): readonly Place[] {
    return [...this.#running.keys()];
  }

  actorOf(place: Place): ClusterActor | undefined {
    return this.#running.get(place);
  }

  start(): Place {
    const { clusterName, size, onQuorumLoss, ports, decided, failed, ended, inspect, prefix, compose = composeCluster } = this.#rules;
    const { placement, ownAgent, leaseTerms } = this.#rules;
    const place = `${prefix}daemon-${++this.#count}`;
    this.#network.drift(place, (this.#random.int(-1_000, 1_000) / 1_000) * maxDrift);
    const clock = this.#network.clockOf(place);
    const machine = compose(ports(place), {
      task: {
        ...initialSpec,
        clusterName,
        containerizer: 'docker',
        network: 'regent',
        authorizedKey: 'ssh-ed25519 AAAA',
        storagePath: undefined,
      },
      tuning: { heartbeatMs: 90, electionMs: 540 },
      jobs: this.#rules.jobs(place),
      pause: (ms) => new Promise((resolve) => clock.setTimeout(() => resolve(null), ms)),
      readLoad: this.#rules.readLoad,
      isOverloaded: () => isHostOverloaded(actor.getSnapshot()),
      now: () => this.#clock.now(),
    });
    const actor: ClusterActor = createActor(machine, {
      ...(inspect !== undefined && { inspect: inspect(place, () => actor) }),
      id: 'cluster',
      input: { name: clusterName, size, need, image: initialSpec.image, onQuorumLoss, placement, ownAgent, leaseTerms },
      clock,
    });
    actor.on('decision', (event) => decided(place, event));
    actor.subscribe({
      error: (error) => failed(place, error),
      complete: () => {
        if (!this.#running.delete(place)) return;
        this.lastExitMs = this.#clock.now();
        this.isTornDown ||= actor.getSnapshot().hasTag('tornDown');
        decided(place, createEvent('daemon.note', { text: 'the daemon exited' }));
        this.#network.end(place);
        ended(place);
        this.#clock.setTimeout(() => this.fill(), restartDelayMs);
      },
    });
    this.#running.set(place, actor);
    actor.start();
    return place;
  }

  /** Starts daemons up to the desired number, as their supervisors would. Starts none after a teardown. */
  fill(): void {
    while (!this.isTornDown && this.#running.size < this.wanted - this.away) this.start();
  }

  isSubscribed(place: Place | null): boolean {
    return place !== null && this.#running.get(place)?.getSnapshot().hasTag('subscribed') === true;
  }

  /** Sends an operator's command to a daemon. Returns false if that daemon does not exist or is frozen. */
  order(place: Place | null, event: EventFromLogic<ReturnType<typeof composeCluster>>): boolean {
    const daemon = place === null || this.#network.isFrozen(place) ? undefined : this.#running.get(place);
    daemon?.send(event);
    return daemon !== undefined;
  }

  /** Simulates SIGKILL. The daemon receives nothing more, but requests that were already delivered still take effect. */
  kill(place: Place): void {
    const actor = this.#running.get(place);
    if (actor === undefined) return;
    this.#running.delete(place);
    this.#network.end(place);
    actor.stop();
    this.#rules.ended(place);
  }

  /** Kills the daemon just before it sends its n-th next message, which interrupts an operation between two steps. */
  killBeforeSend(place: Place, n: number, killed: () => void): void {
    this.#armed = { place, sends: n };
    this.#network.onSend = (from) => {
      if (this.#armed === null || from !== this.#armed.place) return;
      this.#armed.sends -= 1;
      if (this.#armed.sends > 0) return;
      this.disarm();
      this.kill(from);
      killed();
    };
  }

  /** Whether `killBeforeSend` is still to strike. */
  get isArmed(): boolean {
    return this.#armed !== null && this.#running.has(this.#armed.place);
  }

  disarm(): void {
    this.#armed = null;
    this.#network.onSend = null;
  }
}
