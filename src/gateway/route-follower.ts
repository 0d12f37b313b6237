/**
 * Runs the state machine of src/domain/jupyter/route-follower.ts against a real etcd and clock: executes its commands and feeds back the
 * results.
 */
import type { KeyObject } from 'node:crypto';
import type { BlockList } from 'node:net';
import { parseRoute, parseGatewayReport, storedRouteKey, type JupyterRoute } from '../domain/jupyter/jupyter-route.ts';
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
import { createEtcdJsonClient, type EtcdJsonClient, type EtcdServers } from '../adapters/clients/etcd-json.ts';
import { readSigned } from '../protocols/signed-json.ts';
import { errorMessageOf } from '../domain/errors.ts';
import { requestLeaseProof } from './lease-proof.ts';

export interface FollowerOptions {
  readonly endpoints: EtcdServers;
  readonly clusterName: string;
  /** The public key that routes are signed with. */
  readonly signer: KeyObject;
  /** The containers' address pool. A route to any other address is rejected. */
  readonly pool: BlockList;
  readonly id: string;
  readonly leaseTtlSeconds: number;
  /** Applies a route synchronously. The gateway reports the route to etcd only after this has returned. */
  readonly act: (route: JupyterRoute) => void;
  /** Holds new requests and resolves when those in flight have finished. Default: there are none. */
  readonly drain?: () => Promise<void>;
  readonly log: (event: string, detail?: Readonly<Record<string, unknown>>) => void;
}

/** The deadline of one request to one etcd endpoint. Two attempts fit into the lease TTL. */
const requestTimeoutMs = 1_000;

export class RouteFollower {
  readonly #options: FollowerOptions;
  readonly #etcd: EtcdJsonClient;
  readonly #key: string;
  readonly #reportKey: string;
  #state: Following;
  #wasFailsafe = false;
  #watch: { stop(): void } | null = null;
  #timer: NodeJS.Timeout | undefined;
  #revoked: Promise<void> = Promise.resolve();

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#etcd = createEtcdJsonClient(options.endpoints, requestTimeoutMs);
    this.#key = storedRouteKey(options.clusterName);
    this.#reportKey = `/regent/${options.clusterName}/gateway/${options.id}`;
    this.#state = initialFollowerState(options.id, options.leaseTtlSeconds * 1000, performance.now(), (value) => this.#readRoute(value));
  }

  #readRoute(value: string): JupyterRoute | null {
    const { signer, pool } = this.#options;
    const route = parseRoute(readSigned(signer, this.#key, value) ?? '');
    return route === null || route.container === null || pool.check(route.address) ? route : null;
  }

  /** The route that may be used now. Expiry is checked on every access, because a process that was frozen handles I/O before its timers. */
  get route(): JupyterRoute {
    if (isOverdue(this.#state, performance.now())) this.#take({ type: 'time.passed' });
    return this.#state.acted;
  }

  get isFailsafe(): boolean {
    return isFailsafe(this.#state, performance.now());
  }

  start(): void {
    this.#take({ type: 'time.passed' });
  }

  async stop(): Promise<void> {
    this.#take({ type: 'stop' });
    this.#watch?.stop();
    await this.#revoked;
  }

  #take(input: FollowerInput): void {
    const { state, commands } = follow(this.#state, input, performance.now());
    this.#state = state;
    for (const command of commands) this.#execute(command);
    if (this.isFailsafe !== this.#wasFailsafe) {
      this.#wasFailsafe = !this.#wasFailsafe;
      this.#options.log(this.#wasFailsafe ? 'failsafe mode started' : 'failsafe mode ended', { epoch: state.acted.epoch });
    }
    clearTimeout(this.#timer);
    const atMs = wakeAtMs(this.#state);
    if (Number.isFinite(atMs)) this.#timer = setTimeout(() => this.#take({ type: 'time.passed' }), Math.max(0, atMs - performance.now()));
  }

  #execute(command: FollowerCommand): void {
    switch (command.type) {
      case 'act':
        return this.#options.act(command.route);
      case 'drain':
        return this.#dispatchResult(Promise.resolve(this.#options.drain?.()), () => ({ type: 'requests.drained', epoch: command.epoch }));
      case 'prove':
        return this.#dispatchResult(requestLeaseProof(command.route), (proof) => ({ type: 'proof.answered', proof }));
      case 'log':
        return this.#options.log(command.event, command.detail);
      case 'grant':
        return this.#dispatchResult(this.#etcd.grantLease(command.ttlSeconds), (lease) => ({ type: 'lease.granted', lease }));
      case 'keepAlive':
        return this.#dispatchResult(this.#etcd.keepAlive(command.lease), ({ ttlSeconds }) => ({ type: 'lease.kept', ttlSeconds }));
      case 'read':
        return this.#dispatchResult(this.#read(), (found) => ({ type: 'key.read', ...found }));
      case 'put': {
        const { lease, report } = command;
        this.#etcd.put(this.#reportKey, JSON.stringify(report), lease).then(
          () => this.#take({ type: 'report.taken', lease, report }),
          (error: unknown) => this.#take({ type: 'report.failed', lease, why: errorMessageOf(error) }),
        );
        return;
      }
      case 'watch':
        return this.#watchFrom(command.fromRevision);
      case 'revoke':
        this.#revoked = this.#etcd.revokeLease(command.lease).catch(() => undefined);
    }
  }

  #dispatchResult<T>(result: Promise<T>, toInput: (result: T) => FollowerInput): void {
    result.then(
      (value) => this.#take(toInput(value)),
      (error: unknown) => this.#take({ type: 'ask.failed', why: errorMessageOf(error) }),
    );
  }

  async #read(): Promise<Omit<Extract<FollowerInput, { type: 'key.read' }>, 'type'>> {
    // One revision for both: the route must not be older than the report.
    const { values, revision } = await this.#etcd.getAll([this.#reportKey, this.#key]);
    const [report = null, value = null] = values;
    return { value, revision, report: report === null ? null : parseGatewayReport(report) };
  }

  #watchFrom(fromRevision: string): void {
    this.#watch?.stop();
    this.#watch = this.#etcd.watch(
      this.#key,
      fromRevision,
      (events) => {
        for (const event of events)
          if (event.key === this.#key) this.#take({ type: 'key.changed', value: event.type === 'put' ? event.value : null });
      },
      (why) => this.#take({ type: 'watch.ended', why }),
    );
  }
}
