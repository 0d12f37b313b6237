/**
 * Maintenance schedules and inverse offers (Mesos documentation, "Maintenance Primitives"). A framework with tasks on a scheduled machine
 * gets an inverse offer, and that machine's normal offers carry the unavailability. No task is killed here: the operator follows the
 * draining with GET_MAINTENANCE_STATUS.
 */
import type { Message } from '../../../protocols/mesos/codec.ts';
import { timeInfo, maxTimerMs } from '../clock.ts';
import { isTerminal, valueOf, type Agent, type Framework, type Records } from './records.ts';

interface Window {
  readonly machine_ids?: readonly MachineId[];
  readonly unavailability: Message;
}
type MachineId = { readonly hostname?: string; readonly ip?: string };

const defaultRefuseSeconds = 5;

export class Maintenance {
  readonly #records: Records;
  readonly #masterId: string;
  #windows: readonly Window[] = [];
  #nextOffer = 0;

  constructor(records: Records, masterId: string) {
    this.#records = records;
    this.#masterId = masterId;
  }

  get schedule(): Message {
    return { windows: this.#windows };
  }

  /** Replaces the schedule. Returns an error message, or `null` on success. */
  update(schedule: Message): string | null {
    const windows = (schedule['windows'] as readonly Window[] | undefined) ?? [];
    const machines = windows.flatMap(({ machine_ids = [] }) => machine_ids.map(describeMachine));
    const duplicate = machines.find((machine, k) => machines.indexOf(machine) !== k);
    if (duplicate !== undefined) return `Machine '${duplicate}' appears more than once in the schedule`;
    if (machines.includes('')) return 'A machine in the schedule has neither a hostname nor an ip';
    this.#windows = windows;
    for (const framework of this.#records.frameworks.values()) this.#takeBack(framework);
    return null;
  }

  /** Returns the maintenance window of the agent's machine, or `undefined` if none is scheduled. */
  unavailabilityOf(agent: Agent): Message | undefined {
    return this.#windows.find(({ machine_ids = [] }) => machine_ids.some((id) => isOn(agent, id)))?.unavailability;
  }

  /** Sends inverse offers to frameworks with tasks on a scheduled machine, unless one is outstanding or was answered recently. */
  askBack(nowMs: number): void {
    if (this.#windows.length === 0) return;
    for (const framework of this.#records.frameworks.values()) {
      if (framework.stream === null) continue;
      const offers = [...this.#records.agents.values()].flatMap((agent) => {
        const unavailability = this.unavailabilityOf(agent);
        const inverseOffer = framework.inverseOffers.get(agent.id);
        const isOffered = inverseOffer !== undefined && (inverseOffer.status === 'UNKNOWN' || inverseOffer.untilMs > nowMs);
        if (unavailability === undefined || isOffered || !hasTasksOn(framework, agent)) return [];
        const id = `${this.#masterId}-I${this.#nextOffer++}`;
        framework.inverseOffers.set(agent.id, { id, status: 'UNKNOWN', untilMs: nowMs, timestamp: timeInfo() });
        return [{ id: { value: id }, framework_id: { value: framework.id }, agent_id: { value: agent.id }, unavailability }];
      });
      if (offers.length > 0) framework.stream.send({ type: 'INVERSE_OFFERS', inverse_offers: { inverse_offers: offers } });
    }
  }

  /** Handles ACCEPT_INVERSE_OFFERS and DECLINE_INVERSE_OFFERS. */
  answer(framework: Framework, status: 'ACCEPT' | 'DECLINE', { inverse_offer_ids: ids, filters }: Message): void {
    const refuseMs = Number((filters as Message | undefined)?.['refuse_seconds'] ?? defaultRefuseSeconds) * 1_000;
    const answered = ((ids as Message[] | undefined) ?? []).map(valueOf);
    for (const [agentId, inverseOffer] of framework.inverseOffers)
      if (answered.includes(inverseOffer.id))
        framework.inverseOffers.set(agentId, {
          id: inverseOffer.id,
          status,
          untilMs: performance.now() + Math.min(Math.max(refuseMs, 0), maxTimerMs),
          timestamp: timeInfo(),
        });
  }

  /** Returns the scheduled machines, with each framework's response to their inverse offers. */
  status(): Message {
    const agents = [...this.#records.agents.values()];
    return {
      draining_machines: this.#windows.flatMap(({ machine_ids = [] }) =>
        machine_ids.map((id) => ({
          id,
          statuses: agents.filter((agent) => isOn(agent, id)).flatMap((agent) => this.#answersAbout(agent)),
        })),
      ),
      down_machines: [],
    };
  }

  #answersAbout(agent: Agent): readonly Message[] {
    return [...this.#records.frameworks.values()].flatMap((framework) => {
      const inverseOffer = framework.inverseOffers.get(agent.id);
      return inverseOffer === undefined
        ? []
        : [{ status: inverseOffer.status, framework_id: { value: framework.id }, timestamp: inverseOffer.timestamp }];
    });
  }

  #takeBack(framework: Framework): void {
    for (const { id, status } of framework.inverseOffers.values())
      if (status === 'UNKNOWN')
        framework.stream?.send({ type: 'RESCIND_INVERSE_OFFER', rescind_inverse_offer: { inverse_offer_id: { value: id } } });
    framework.inverseOffers.clear();
  }
}

const isOn = ({ registration }: Agent, { hostname, ip }: MachineId): boolean =>
  (hostname === undefined || hostname.toLowerCase() === registration.hostname.toLowerCase()) &&
  (ip === undefined || ip === registration.ip);

const hasTasksOn = (framework: Framework, agent: Agent): boolean =>
  [...agent.tasks].some(({ frameworkId, state }) => frameworkId === framework.id && !isTerminal(state));

const describeMachine = ({ hostname, ip }: MachineId): string => [hostname, ip].filter((part) => part !== undefined).join(' ');
