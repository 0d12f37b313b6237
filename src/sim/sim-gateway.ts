/** A simulated gateway. It runs the production `follow` logic against the simulated store, on a clock that may drift. */
import { initialRoute, parseRoute, type JupyterRoute } from '../domain/jupyter/jupyter-route.ts';
import {
  initialFollowerState,
  follow,
  isFailsafe,
  isOverdue,
  wakeAtMs,
  type FollowerCommand,
  type FollowerInput,
  type Following,
} from '../domain/jupyter/route-follower.ts';
import { isProofFor, leaseProofTimeoutMs, type LeaseProof } from '../domain/jupyter/lease-proof.ts';
import type { SimContainers } from './containers.ts';
import type { Network, Place, PlaceClock } from './network.ts';
import { gatewayLeaseMs, storePlace, type SimStore } from './store.ts';
import type { TimerId } from './virtual-clock.ts';

export interface Served {
  readonly epoch: number;
  readonly container: string;
  readonly address: string;
}

const requestTimeoutMs = 1_000;
/** How long the requests in flight take at successive planned moves: none, a short one, and one that outlasts the probe. */
const drainsMs = [0, 20, 400];

export class SimGateway {
  readonly place: Place;
  /** How long the requests in flight took at the latest planned move. */
  lastDrainMs = 0;
  readonly #clock: PlaceClock;
  readonly #network: Network;
  readonly #store: SimStore;
  readonly #containers: SimContainers;
  readonly #onChange: () => void;
  #state: Following | null = null;
  #acted: JupyterRoute = initialRoute;
  #timer: TimerId | null = null;
  #stopWatch: () => void = () => undefined;
  /** Increases with each start and kill, so that callbacks of an earlier process are ignored. */
  #life = 0;
  #drains = 0;
  /** Which of its container's successive Jupyters gave the last proof. */
  #provenJupyter = 0;

  constructor(place: Place, network: Network, store: SimStore, containers: SimContainers, onChange: () => void) {
    this.place = place;
    this.#clock = network.clockOf(place);
    this.#network = network;
    this.#store = store;
    this.#containers = containers;
    this.#onChange = onChange;
    this.start();
  }

  /**
   * The route that a request would take now, or `null`. It checks the lease on every call, because a gateway that resumes from a freeze can
   * receive requests before its timers fire.
   */
  get open(): Served | null {
    if (this.#state === null || this.#network.isFrozen(this.place) || isOverdue(this.#state, this.#clock.now())) return null;
    const route = this.#acted;
    if (route.container === null) return null;
    if (!this.isFailsafe) return route;
    // Connections last as long as the Jupyter that accepted them, and a new one needs a proof.
    const found = this.#containers.at(route.address);
    const isConnected = found?.taskId === route.container && found.jupyter === 'up' && found.jupyters === this.#provenJupyter;
    return isConnected || isProofFor(route, found?.proveLease() ?? null) ? route : null;
  }

  get isFailsafe(): boolean {
    return this.#state !== null && isFailsafe(this.#state, this.#clock.now());
  }

  /** The epoch of the applied route, even if the lease has expired since; infinity while the route is closed. */
  get openedEpoch(): number {
    return this.#acted.container === null ? Number.POSITIVE_INFINITY : this.#acted.epoch;
  }

  /** Starts the gateway process, unless it is running. */
  start(): void {
    if (this.#state !== null) return;
    // Each process has its own id, so a restart does not overwrite the previous process's report.
    this.#state = initialFollowerState(`${this.place}#${++this.#life}`, gatewayLeaseMs, this.#clock.now(), parseRoute);
    this.#take(this.#life, { type: 'time.passed' });
  }

  /** Simulates SIGKILL. The gateway's last report stays in the store until its lease expires. */
  kill(): void {
    this.#state = null;
    this.#life += 1;
    this.#stopWatch();
    this.#act(initialRoute);
  }

  #take(incarnation: number, input: FollowerInput): void {
    if (this.#state === null || incarnation !== this.#life) return;
    const { state, commands } = follow(this.#state, input, this.#clock.now());
    this.#state = state;
    for (const command of commands) this.#do(incarnation, state.id, command);
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
    const atMs = wakeAtMs(state);
    this.#timer = Number.isFinite(atMs)
      ? // Round up to at least 1 ms: with floating-point error, a drifting clock would approach `atMs` without reaching it.
        this.#clock.setTimeout(() => this.#take(incarnation, { type: 'time.passed' }), Math.max(1, Math.ceil(atMs - this.#clock.now())))
      : null;
  }

  #do(incarnation: number, id: string, command: FollowerCommand): void {
    const store = this.#store;
    switch (command.type) {
      case 'act':
        return this.#act(command.route);
      case 'drain':
        this.lastDrainMs = drainsMs[this.#drains++ % drainsMs.length] ?? 0;
        return void this.#clock.setTimeout(
          () => this.#take(incarnation, { type: 'requests.drained', epoch: command.epoch }),
          this.lastDrainMs,
        );
      case 'prove':
        return void this.#requestProof(command.route.address).then((proof) => this.#take(incarnation, { type: 'proof.answered', proof }));
      case 'log':
      case 'revoke':
        return;
      case 'grant':
        return this.#ask(incarnation, () => ({ type: 'lease.granted', lease: store.grantLease(command.ttlSeconds * 1000) }));
      case 'keepAlive':
        return this.#ask(incarnation, () => ({ type: 'lease.kept', ttlSeconds: store.keepAlive(command.lease) }));
      case 'read':
        return this.#ask(incarnation, () => ({
          type: 'key.read',
          value: store.routeText,
          revision: String(store.revision),
          report: store.reportOf(id),
        }));
      case 'put': {
        const { lease, report } = command;
        return this.#ask(
          incarnation,
          () => {
            store.report(report, lease);
            return { type: 'report.taken', lease, report };
          },
          (why) => ({ type: 'report.failed', lease, why }),
        );
      }
      case 'watch':
        return this.#watch(incarnation);
    }
  }

  #ask(
    incarnation: number,
    serve: () => FollowerInput,
    failed: (why: string) => FollowerInput = (why) => ({ type: 'ask.failed', why }),
  ): void {
    this.#network.call(this.place, storePlace, serve, { timeoutMs: requestTimeoutMs, code: 'REGENT_STORE_UNREACHABLE' }).then(
      (input) => this.#take(incarnation, input),
      (error: unknown) => this.#take(incarnation, failed(String(error))),
    );
  }

  #requestProof(address: string): Promise<LeaseProof | null> {
    const container = this.#containers.at(address);
    if (container === undefined) return Promise.resolve(null);
    const respond = (): LeaseProof | null => {
      const proof = container.proveLease();
      if (proof !== null) this.#provenJupyter = container.jupyters;
      return proof;
    };
    return this.#network
      .call(this.place, container.taskId, respond, { timeoutMs: leaseProofTimeoutMs, code: 'REGENT_NODE_UNREACHABLE' })
      .catch(() => null);
  }

  /** Watches the route. The first event carries the current value, which may have changed since the last read. */
  #watch(incarnation: number): void {
    this.#stopWatch();
    let isOver = false;
    let lastSent = '';
    const order = { atMs: 0 };
    const stop = this.#store.listen(() => {
      const value = this.#store.routeText;
      if (value === lastSent || this.#store.isMute) return;
      lastSent = value;
      this.#network.stream(
        storePlace,
        this.place,
        order,
        () => (isOver ? undefined : this.#take(incarnation, { type: 'key.changed', value })),
        () => {
          if (isOver) return;
          this.#stopWatch();
          this.#take(incarnation, { type: 'watch.ended', why: 'the stream broke' });
        },
      );
    });
    this.#stopWatch = () => {
      isOver = true;
      stop();
    };
  }

  #act(route: JupyterRoute): void {
    this.#acted = route;
    this.#onChange();
  }
}
