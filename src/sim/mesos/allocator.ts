/** The simulated allocator. All of an agent's free resources go into one offer, to one framework at a time. */
import type { PlacementOffer } from '../../domain/mesos/placement.ts';
import type { Random } from '../random.ts';
import type { VirtualClock } from '../virtual-clock.ts';
import type { Framework, Master, SimAgent } from './model.ts';
import type { SimStreams } from './streams.ts';

export interface AllocatorRules {
  readonly frameworks: ReadonlyMap<string, Framework>;
  readonly agents: ReadonlyMap<string, SimAgent>;
  readonly isReachable: (agent: SimAgent) => boolean;
}

export class SimAllocator {
  readonly #clock: VirtualClock;
  readonly #random: Random;
  readonly #master: Master;
  readonly #streams: SimStreams;
  readonly #rules: AllocatorRules;
  #allocating = false;

  constructor(clock: VirtualClock, random: Random, master: Master, streams: SimStreams, rules: AllocatorRules) {
    this.#clock = clock;
    this.#random = random;
    this.#master = master;
    this.#streams = streams;
    this.#rules = rules;
  }

  /** Schedules an allocation, unless one is pending. The framework with the fewest tasks is served first. */
  allocate(): void {
    if (this.#allocating) return;
    this.#allocating = true;
    this.#clock.setTimeout(
      () => {
        this.#allocating = false;
        this.#allocateNow();
      },
      this.#random.int(5, 300),
    );
  }

  /** Removes an offer that was accepted or declined. */
  take(framework: Framework, offerId: string, agent: SimAgent): void {
    framework.offers.delete(offerId);
    agent.offerId = null;
  }

  rescindAll(): void {
    for (const framework of this.#rules.frameworks.values()) {
      for (const [offerId, agent] of framework.offers) {
        agent.offerId = null;
        this.#streams.tell(framework, { type: 'mesos.rescind', offerId });
      }
      framework.offers.clear();
    }
    this.allocate();
  }

  /** Rescinds all offers and inverse offers for one agent. */
  rescindOf(agent: SimAgent): void {
    for (const framework of this.#rules.frameworks.values()) {
      for (const [type, offers] of [
        ['mesos.rescind', framework.offers],
        ['mesos.rescindInverse', framework.inverseOffers],
      ] as const)
        for (const [offerId, of] of offers) {
          if (of !== agent) continue;
          offers.delete(offerId);
          this.#streams.tell(framework, { type, offerId });
        }
    }
    agent.offerId = null;
    this.allocate();
  }

  /** Sends inverse offers to the frameworks that have tasks on agents with scheduled maintenance. */
  #askBack(): void {
    for (const framework of this.#rules.frameworks.values()) {
      if (framework.subscriber === null) continue;
      const asked = [...framework.inverseOffers.values()];
      const agents = [...this.#rules.agents.values()].filter(
        (agent) =>
          agent.isLeaving && !asked.includes(agent) && [...agent.tasks].some(({ frameworkId }) => frameworkId === framework.frameworkId),
      );
      if (agents.length === 0) continue;
      const offers = agents.map((agent) => {
        const offerId = `I-${++this.#master.counter}`;
        framework.inverseOffers.set(offerId, agent);
        return { offerId, agentId: agent.agentId };
      });
      this.#streams.tell(framework, { type: 'mesos.inverseOffers', offers });
    }
  }

  #allocateNow(): void {
    if (this.#master.isUp) this.#askBack();
    const candidates = [...this.#rules.frameworks.values()].filter(({ subscriber, isSuppressed }) => subscriber !== null && !isSuppressed);
    if (candidates.length === 0 || !this.#master.isUp) return;
    candidates.sort((a, b) => a.tasks.size - b.tasks.size);
    const nowMs = this.#clock.now();
    const offersByFramework = new Map<Framework, PlacementOffer[]>();
    let turn = 0;
    for (const agent of this.#rules.agents.values()) {
      const cpusMillis = agent.cpusMillis - agent.usedCpusMillis;
      if (agent.offerId !== null || cpusMillis <= 0 || agent.registration !== 'registered' || !this.#rules.isReachable(agent)) continue;
      const framework = pickFramework(candidates, turn, agent, nowMs);
      if (framework === undefined) continue;
      turn += 1;
      const offerId = `O-${++this.#master.counter}`;
      agent.offerId = offerId;
      agent.offeredAtMs = nowMs;
      framework.offers.set(offerId, agent);
      const offers = offersByFramework.get(framework) ?? [];
      offersByFramework.set(framework, offers);
      offers.push({
        offerId,
        agentId: agent.agentId,
        hostname: agent.agentId,
        cpusMillis,
        memMillis: agent.memMillis - agent.usedMemMillis,
        attributes: { storage: '/storage' },
        ...(agent.isLeaving && { isLeaving: true }),
      });
    }
    for (const [framework, offers] of offersByFramework) this.#streams.tell(framework, { type: 'mesos.offers', offers });
  }
}

/** Picks a framework round-robin, skipping those whose decline filter for this agent has not expired. */
function pickFramework(candidates: readonly Framework[], turn: number, { agentId }: SimAgent, nowMs: number): Framework | undefined {
  for (let k = 0; k < candidates.length; k += 1) {
    const framework = candidates[(turn + k) % candidates.length];
    if (framework !== undefined && (framework.declined.get(agentId) ?? 0) <= nowMs) return framework;
  }
  return undefined;
}
