/**
 * Offers free resources as Mesos's hierarchical allocator does: in periodic batches, and immediately when a framework or an agent registers
 * or a framework revives. Resources from a finished task or a declined offer wait for the next batch.
 */
import type { Message } from '../../../protocols/mesos/codec.ts';
import { add, contains, noResources, subtract, thousandthsOf, type Resources } from '../../../protocols/mesos/resources.ts';
import { formatResources } from '../amounts.ts';
import { maxTimerMs } from '../clock.ts';
import type { Maintenance } from './maintenance.ts';
import { isTerminal, roleOf, type Agent, type Framework, type Offer, type Records, type Task } from './records.ts';
import { hasCapability } from './framework-info.ts';

const defaultRefuseSeconds = 5;

export interface AllocatorOptions {
  readonly masterId: string;
  readonly maintenance: Maintenance;
  readonly allocationIntervalMs: number;
}

export class Allocator {
  readonly #records: Records;
  readonly #options: AllocatorOptions;
  #nextOffer = 0;
  #timer: NodeJS.Timeout | undefined;
  #isSoon = false;

  constructor(records: Records, options: AllocatorOptions) {
    this.#records = records;
    this.#options = options;
    this.#allocateLater();
  }

  /** Schedules an allocation after the current turn of the event loop, so that many events cause only one. */
  allocateSoon(): void {
    if (this.#isSoon) return;
    this.#isSoon = true;
    setImmediate(() => {
      this.#isSoon = false;
      this.#allocate();
    });
  }

  /** Withholds refused resources from the framework for `refuse_seconds`, but at least for one allocation interval. */
  filter(framework: Framework, agentId: string, resources: Resources, filters: Message | undefined): void {
    const requested = Number(filters?.['refuse_seconds'] ?? defaultRefuseSeconds);
    const refuseSeconds = requested >= 0 ? requested : defaultRefuseSeconds;
    if (refuseSeconds === 0) return;
    const refuseMs = Math.max(Math.min(refuseSeconds * 1000, maxTimerMs), this.#options.allocationIntervalMs);
    framework.filters.push({ agentId, resources, untilMs: performance.now() + refuseMs });
  }

  rescind(offers: Iterable<Offer>): void {
    for (const offer of offers) {
      this.#records.dropOffer(offer);
      this.#records.frameworks.get(offer.frameworkId)?.stream?.send({ type: 'RESCIND', rescind: { offer_id: { value: offer.id } } });
    }
  }

  #allocateLater(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#allocate(), this.#options.allocationIntervalMs).unref();
  }

  #allocate(): void {
    this.#allocateLater();
    const nowMs = performance.now();
    this.#options.maintenance.askBack(nowMs);
    const eligible = [...this.#records.frameworks.values()].filter(({ stream, isSuppressed }) => stream !== null && !isSuppressed);
    if (eligible.length === 0) return;
    const offers = new Map<Framework, Message[]>();
    const total = [...this.#records.agents.values()].reduce((sum, agent) => add(sum, agent.total), noResources);
    for (const framework of eligible) framework.filters = framework.filters.filter(({ untilMs }) => untilMs > nowMs);
    for (const agent of this.#records.agents.values()) {
      if (agent.send === null || agent.isUnreachable) continue;
      const free = freeOf(agent);
      if (!isAllocatable(free)) continue;
      const isFiltered = ({ filters }: Framework): boolean =>
        filters.some(({ agentId, resources }) => agentId === agent.id && contains(resources, free));
      const framework = withLowestShare(
        eligible.filter((candidate) => !isFiltered(candidate)),
        total,
      );
      if (framework === undefined) continue;
      const offer: Offer = {
        id: `${this.#options.masterId}-O${this.#nextOffer++}`,
        frameworkId: framework.id,
        agentId: agent.id,
        role: roleOf(framework),
        resources: free,
      };
      this.#records.addOffer(offer);
      const messages = offers.get(framework) ?? [];
      offers.set(framework, messages);
      const unavailability = this.#options.maintenance.unavailabilityOf(agent);
      messages.push({ ...offerMessage(offer, agent, framework), ...(unavailability !== undefined && { unavailability }) });
    }
    for (const [framework, messages] of offers) framework.stream?.send({ type: 'OFFERS', offers: { offers: messages } });
  }
}

/** The framework with the smallest dominant share (Dominant Resource Fairness, Ghodsi et al. 2011, section 4). */
function withLowestShare(frameworks: readonly Framework[], total: Resources): Framework | undefined {
  if (frameworks.length < 2) return frameworks[0];
  const shareOf = (framework: Framework): number => {
    const held = usedByFramework(framework);
    const names = new Set([...held.values()].map(({ like }) => like.name));
    return Math.max(0, ...[...names].map((name) => thousandthsOf(held, name) / (thousandthsOf(total, name) || Infinity)));
  };
  return frameworks.map((framework) => [shareOf(framework), framework] as const).reduce((a, b) => (b[0] < a[0] ? b : a))[1];
}

/** Whether the resources are enough for an offer: at least 0.01 CPUs or 32 MiB (Mesos's MIN_CPUS and MIN_MEM). */
function isAllocatable(resources: Resources): boolean {
  return thousandthsOf(resources, 'cpus') >= 10 || thousandthsOf(resources, 'mem') >= 32_000;
}

function freeOf(agent: Agent): Resources {
  return [usedOn(agent), offeredOf(agent)].reduce(subtract, agent.total);
}

export function usedOn({ tasks }: { readonly tasks: Iterable<Task> }): Resources {
  return [...tasks].filter(({ state }) => !isTerminal(state)).reduce((sum, { resources }) => add(sum, resources), noResources);
}

export function offeredOf({ offers }: { readonly offers: ReadonlySet<Offer> }): Resources {
  return [...offers].reduce((sum, { resources }) => add(sum, resources), noResources);
}

export function usedByFramework({ tasks, offers }: Framework): Resources {
  return add(usedOn({ tasks: tasks.values() }), offeredOf({ offers }));
}

export function offerMessages(framework: Framework, agents?: ReadonlyMap<string, Agent>): readonly Message[] {
  return [...framework.offers].flatMap((offer) => {
    const agent = agents?.get(offer.agentId);
    return agent === undefined ? [] : [offerMessage(offer, agent, framework)];
  });
}

function offerMessage(offer: Offer, agent: Agent, framework: Framework): Message {
  const { hostname, ip, port } = agent.registration;
  const resources = formatResources(offer.resources, { role: offer.role, isRangesFirst: true });
  return {
    id: { value: offer.id },
    framework_id: { value: offer.frameworkId },
    agent_id: { value: offer.agentId },
    hostname,
    url: { scheme: 'http', address: { hostname, ip, port }, path: '/slave(1)' },
    // A framework without the RESERVATION_REFINEMENT capability expects the old format, in which role `*` means unreserved.
    resources: hasCapability(framework.info, 'RESERVATION_REFINEMENT')
      ? resources
      : resources.map((resource) => ({ ...resource, role: '*' })),
    ...(agent.attributes.length === 0 ? {} : { attributes: agent.attributes }),
    allocation_info: { role: offer.role },
  };
}
