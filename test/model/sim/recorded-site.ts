/** A simulated cluster whose daemons each have their own inspector and incident recorder, and share one store, as real ones do. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { attachInspector, type Inspector } from '#inspector/attach.ts';
import type { Clock } from '#inspector/clock.ts';
import { IncidentArchive } from '../../../src/daemon/incidents/archive.ts';
import { IncidentLibrary } from '../../../src/daemon/incidents/library.ts';
import { recallLeaders } from '../../../src/daemon/incidents/recall-leaders.ts';
import { IncidentRecorder } from '../../../src/daemon/incidents/recorder.ts';
import { withFailovers, type Failover } from '../../../src/domain/monitoring/failovers.ts';
import { pageFolder } from '../../../src/util/installation.ts';
import { createClusterFacts } from '../../../src/inspector/cluster-facts.ts';
import { watchFailovers } from '../../../src/inspector/failovers/watch.ts';
import { isQuiet } from '../../../src/inspector/health.ts';
import type { ClusterActor } from '../../../src/sim/daemons.ts';
import { faultNamed } from '../../../src/sim/faults.ts';
import { inject } from '../../../src/sim/faults/fault.ts';
import { loseHost, type HostFailure } from '../../../src/sim/faults/hosts.ts';
import { Random } from '../../../src/sim/random.ts';
import { SimWorld } from '../../../src/sim/world.ts';
import { MemoryIncidents } from '../../support/memory-incidents.ts';

const stepMs = 250;

interface Daemon {
  readonly inspector: Inspector;
  readonly recorder: IncidentRecorder;
  readonly library: IncidentLibrary;
}

export class RecordedSite implements AsyncDisposable {
  readonly world: SimWorld;
  readonly store: MemoryIncidents;
  readonly errors: unknown[] = [];
  failovers: readonly Failover[] = [];
  readonly #random: Random;
  readonly #daemons = new Map<string, Daemon>();
  /** The recorders whose timer has fired. They compress in real time, for which virtual time must wait. */
  readonly #saving = new Set<IncidentRecorder>();
  readonly #startedMs: number;
  #answeredMs: number | undefined;
  #refusingSinceMs: number | undefined;
  #ticker: NodeJS.Timeout | undefined;

  private constructor(seed: number, store: MemoryIncidents, startedMs: number, size: number) {
    this.store = store;
    this.#startedMs = startedMs;
    this.#random = new Random(seed);
    this.world = new SimWorld({ seed, size, agents: size + 1, standbys: 1, inspect: (place, actor) => this.#watch(place, actor) });
  }

  /** Resolves once the cluster is healthy. @param store that of an earlier site, to simulate a restart of the cluster */
  static async start(seed: number, store = new MemoryIncidents(), startedMs = Date.UTC(2030, 0, 1), size = 3): Promise<RecordedSite> {
    const site = new RecordedSite(seed, store, startedMs, size);
    site.world.startDaemon();
    await site.settle();
    return site;
  }

  /** The active daemon. */
  get daemon(): Daemon {
    return this.#daemons.get(this.world.daemonPlace ?? '') ?? assert.fail('no daemon is active');
  }

  get standbys(): readonly Daemon[] {
    return [...this.#daemons.values()].filter((daemon) => daemon !== this.daemon);
  }

  get leader(): string {
    return this.world.leader ?? assert.fail('no leader');
  }

  readonly now = (): number => this.#startedMs + Math.round(this.world.clock.now());

  strike(fault: string): void {
    assert.notEqual(inject(faultNamed(fault), this.world, this.#random), null, fault);
  }

  /** Cuts the power of a host that runs both the leader and the active daemon. Returns a function that boots it. */
  cutPower(): () => void {
    return this.#loseHostOf(this.leader, 'power cut', true);
  }

  /** Returns a function that heals the partition. */
  partition(taskId: string): () => void {
    return this.#loseHostOf(taskId, 'partition', false);
  }

  #loseHostOf(taskId: string, failure: HostFailure, activeDaemon: boolean): () => void {
    const { agentId } = this.world.containers.all.get(taskId) ?? assert.fail();
    return loseHost(this.world, this.#random, agentId, failure, { activeDaemon, leadingMaster: false, storeLeader: false });
  }

  async pass(forMs: number): Promise<void> {
    for (let passedMs = 0; passedMs < forMs; passedMs += stepMs) {
      const answers = this.world.gateways.every((gateway) => this.world.user.answering(gateway) !== null);
      if (answers) this.#answeredMs = this.now();
      this.#refusingSinceMs = answers ? undefined : (this.#refusingSinceMs ?? this.now());
      await this.world.run(stepMs);
      for (const recorder of this.#saving) await recorder.read(async () => this.#saving.delete(recorder));
    }
  }

  async settle(): Promise<void> {
    await this.pass(3_000);
    for (let steps = 0; !this.world.isHealthy(); steps += 1) {
      assert.ok(steps < 1_000, this.world.failedCheck() ?? '');
      await this.pass(stepMs);
    }
    await this.pass(5_000);
  }

  /** Serves the active daemon's inspector. */
  async serve(): Promise<string> {
    return ((await this.daemon.inspector.serve('127.0.0.1', 0)) ?? assert.fail('the inspector does not listen')).url;
  }

  /** Lets virtual time pass in the background, about as fast as real time. */
  keepAlive(): void {
    this.#ticker = setInterval(() => void this.world.run(stepMs), stepMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#ticker);
    this.world.end();
    for (const { inspector } of this.#daemons.values()) await inspector.close();
  }

  #watch(place: string, actor: () => ClusterActor): Inspector['inspect'] {
    const clockThat = (onTimer: () => void): Clock => ({
      now: this.now,
      after: (delayMs, run) => {
        const timer = this.world.clock.setTimeout(() => {
          if (this.world.daemons.actorOf(place) === undefined) return;
          onTimer();
          run();
        }, delayMs);
        return () => this.world.clock.clearTimeout(timer);
      },
    });
    const clock = clockThat(() => undefined);
    const onError = (error: unknown): void => void this.errors.push(error);
    const inherited: string[] = [];
    const takeShownAsLeader = (): readonly string[] => inherited.splice(0);
    const factsOf = createClusterFacts({ clock, masters: ['10.0.0.1:5050'], daemon: { id: place, pid: null }, takeShownAsLeader });
    let latest = {};
    const inspector = attachInspector({
      clock,
      run: randomUUID(),
      title: 'sim',
      source: 'daemon',
      token: randomUUID(),
      secrets: [],
      control: null,
      pageFolder,
      routine: ['leaderWatch'],
      isQuiet,
      facts: (events) => ({ ...factsOf(actor().getSnapshot(), events), ...latest }),
      onTrouble: (_, error) => onError(error),
    });
    queueMicrotask(() =>
      watchFailovers(actor(), {
        now: this.now,
        refusingSinceMs: () => this.#refusingSinceMs,
        lastSeen: () => ({ jupyterMs: this.#answeredMs }),
        onFailover: (failover) => {
          latest = { failover };
          inspector.factsChanged();
          this.failovers = withFailovers(this.failovers, [failover]);
        },
      }),
    );
    const archive = new IncidentArchive(this.store, this.now, onError);
    const recorder: IncidentRecorder = new IncidentRecorder({
      feed: inspector.feed,
      clock: clockThat(() => this.#saving.add(recorder)),
      archive,
      onError,
    });
    queueMicrotask(() => recallLeaders(actor(), recorder, (taskIds) => inherited.push(...taskIds)));
    const library = new IncidentLibrary(recorder, clock);
    inspector.setArchive(library);
    this.#daemons.set(place, { inspector, recorder, library });
    return inspector.inspect;
  }
}
