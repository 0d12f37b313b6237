/** Runs the simulator in step with real time, and streams its events to an inspector feed. */
import { randomUUID } from 'node:crypto';
import type { Clock } from '#inspector/clock.ts';
import { realClock } from '#inspector/real-clock.ts';
import { createDaemonsFacts } from '../../inspector/daemons-facts.ts';
import type { ClusterFacts } from '../../inspector/facts.ts';
import { watchFailovers } from '../../inspector/failovers/watch.ts';
import { createFactsTeller } from '#inspector/facts-teller.ts';
import { createFeed, type Feed } from '#inspector/feed.ts';
import type { DemoTest } from '#inspector/feed-format.ts';
import { createGateways, type Gateways } from '../../inspector/gateways.ts';
import { isQuiet } from '../../inspector/health.ts';
import { createRedactor, type Redactor } from '#inspector/plain.ts';
import { createXStateSource } from '#inspector/xstate-source.ts';
import { Scenario } from '../scenario.ts';
import type { SimGateway } from '../sim-gateway.ts';
import type { SimWorld } from '../world.ts';
import { asTest, isAsserted } from './as-test.ts';

/** Interval between the simulated client's probes of the gateways, in virtual time. */
const probeIntervalMs = 25;
/** Interval between advances of the virtual clock, in real time. */
const tickMs = 20;
/** The most real time that one tick covers, so that a suspended or slow host does not try to catch up. */
const longestStepMs = 1_000;
/** How many lines of the simulator's event log are kept. The page reads from the feed, not from these. */
const keptLines = 1_000;

export interface LiveWorldOptions {
  readonly name: string;
  readonly seed: number;
  readonly size: number;
  /** A multiple of real time; 0 pauses. */
  readonly speed: number;
}

export class LiveWorld {
  readonly clock: Clock;
  readonly feed: Feed;
  readonly redactor: Redactor = createRedactor();
  speed: number;
  readonly #world: SimWorld;
  readonly #scenario: Scenario;
  readonly #gateways: Gateways;
  readonly #startedMs = Date.now();
  #timer: NodeJS.Timeout | undefined;
  #ended = false;
  /** When the simulated client last got an answer from every gateway. */
  #answeredMs: number | undefined;

  constructor({ name, seed, size, speed }: LiveWorldOptions) {
    this.speed = speed;
    this.clock = { ...realClock, now: () => this.#startedMs + Math.round(this.#virtualMs()) };
    this.feed = createFeed({
      clock: this.clock,
      run: randomUUID(),
      title: name,
      source: 'demo',
      seed: String(seed),
      routine: ['leaderWatch', 'daemonLease'],
      isQuiet,
    });
    this.#gateways = createGateways(this.clock, () => facts.heard(null));
    const daemons = createDaemonsFacts({ clock: this.clock, masters: ['a simulated Mesos'], gateways: this.#gateways.now });
    const facts = createFactsTeller({
      feed: this.feed,
      clock: this.clock,
      redactor: this.redactor,
      facts: (events) => {
        const now = daemons.now(events);
        return now === null ? null : { ...now, ...latest };
      },
    });
    let latest: Pick<ClusterFacts, 'failover'> = {};
    const watch: Parameters<typeof watchFailovers>[1] = {
      now: () => this.clock.now(),
      refusingSinceMs: () => this.#gateways.now().find(({ answers }) => !answers)?.sinceMs,
      lastSeen: () => ({ jupyterMs: this.#answeredMs }),
      onFailover: (failover) => {
        latest = { failover };
        facts.heard(null);
      },
    };
    this.#scenario = new Scenario({
      seed,
      size,
      name,
      epochMs: this.#startedMs,
      isRecorded: isAsserted,
      inspect: (place, actor) => {
        daemons.add(place, actor);
        // The actor does not exist yet.
        queueMicrotask(() => watchFailovers(actor(), watch));
        return createXStateSource({
          isImmutable: true,
          feed: this.feed,
          clock: this.clock,
          redactor: this.redactor,
          program: { id: place, kind: 'native', label: place },
          facts,
        }).inspect;
      },
      onStory: ({ source, sentence, forMs }) => {
        // The daemons' events already reach the feed through their inspected actors.
        if (source.startsWith('daemon-')) return;
        this.feed.append({
          type: '@inspector.decision',
          sentence: `${source}: ${sentence}`,
          ...(source === 'fault' && { isFault: true, ...(forMs !== undefined && { forMs }) }),
        });
      },
    });
    this.#world = this.#scenario.world;
  }

  /** Starts the simulation, and advances virtual time automatically until `end`. */
  start(): void {
    this.begin();
    let lastMs = performance.now();
    let dueMs = this.#virtualMs();
    const tick = async (): Promise<void> => {
      const nowMs = performance.now();
      const forMs = Math.min(nowMs - lastMs, longestStepMs) * this.speed;
      lastMs = nowMs;
      // The virtual clock advances by whole milliseconds, so the remainder carries over to the next tick.
      dueMs += forMs;
      const owedMs = dueMs - this.#virtualMs();
      if (forMs > 0 && owedMs > 0) await this.pass(owedMs);
      if (!this.#ended) this.#timer = setTimeout(() => void tick(), tickMs);
    };
    void tick();
  }

  /** Starts the daemon and a client that probes the gateways, without advancing time. */
  begin(): void {
    this.#scenario.begin();
    const probe = (): void => {
      for (const gateway of this.#world.gateways) this.#gateways.seen(gateway.place, this.#refusalOf(gateway));
      if (this.#gateways.now().every(({ answers }) => answers)) this.#answeredMs = this.clock.now();
      this.#world.clock.setTimeout(probe, probeIntervalMs);
    };
    probe();
  }

  /** Advances virtual time by `forMs`. */
  async pass(forMs: number): Promise<void> {
    await this.#scenario.advanceTo(Math.floor(this.#virtualMs() + forMs));
    // Discard violations and old log lines: the page has already shown them, and the demo keeps running.
    this.#world.violations.length = 0;
    this.#world.story.splice(0, this.#world.story.length - keptLines);
  }

  /** Whether every gateway would answer a request now. */
  isServing(): boolean {
    return this.#world.gateways.every((gateway) => this.#refusalOf(gateway) === null);
  }

  /** Whether any live container can reach the share. */
  hasStorage(): boolean {
    const { containers } = this.#world;
    return containers.living.some(({ agentId }) => containers.share.isThere(agentId));
  }

  #refusalOf(gateway: SimGateway): string | null {
    if (this.#world.user.answering(gateway) !== null) return null;
    return gateway.open === null ? 'the route is closed' : 'Jupyter does not answer';
  }

  /** The run so far, as a scenario test. */
  asTest(): DemoTest {
    return asTest(this.#scenario);
  }

  /** Injects a fault and returns its description; `null` if it is not possible now. */
  strike(fault: string): string | null {
    // A copied test asserts the paths from the first fault on.
    if (this.#scenario.injections.length === 0) this.#scenario.paths.restart();
    return this.#scenario.inject(fault);
  }

  /** What really happens, of which the feed has only what the daemons observe. */
  get simulation(): SimWorld {
    return this.#world;
  }

  isHealthy(): boolean {
    return this.#world.isHealthy();
  }

  end(): void {
    this.#ended = true;
    clearTimeout(this.#timer);
    this.#world.end();
  }

  #virtualMs(): number {
    // The feed reads the clock during construction, before `#world` is assigned.
    return (this.#world as SimWorld | undefined)?.clock.now() ?? 0;
  }
}
