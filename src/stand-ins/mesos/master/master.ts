/** The master's core, without HTTP: its records and the components that change them. */
import { randomUUID } from 'node:crypto';
import { toNumber } from '../../../util/ipv4.ts';
import type { Message } from '../../../protocols/mesos/codec.ts';
import { seconds } from '../clock.ts';
import { Agents } from './agents.ts';
import { Allocator } from './allocator.ts';
import { Frameworks } from './frameworks.ts';
import { Maintenance } from './maintenance.ts';
import { mesosVersion } from './operator-view.ts';
import { Records } from './records.ts';

export interface MasterOptions {
  readonly ip: string;
  readonly port: number;
  readonly allocationIntervalMs: number;
  /** How long an agent may be unresponsive before it is marked unreachable. */
  readonly agentLostAfterMs: number;
  readonly saveAgents: (agentIds: readonly string[]) => void;
}

const maxPingIntervalMs = 5_000;
/** An agent must miss at least this many pings to become unreachable; more, if `maxPingIntervalMs` shortens the interval. */
const minMissedPings = 5;

export class Master {
  readonly id: string = randomUUID();
  readonly startTime: number = seconds();
  /** Unix time in seconds, or 0 until this master is elected. */
  electedTime = 0;
  readonly info: Message;
  readonly records = new Records();
  readonly frameworks: Frameworks;
  readonly agents: Agents;
  readonly #recovered = new Set<string>();
  readonly #maintenance: Maintenance;
  readonly #allocator: Allocator;

  constructor({ ip, port, allocationIntervalMs, agentLostAfterMs, saveAgents }: MasterOptions) {
    this.info = {
      id: this.id,
      // Mesos reports the address with its bytes reversed.
      ip: toNumber(ip.split('.').reverse().join('.')),
      port,
      pid: `master@${ip}:${port}`,
      hostname: ip,
      version: mesosVersion,
      address: { hostname: ip, ip, port },
      capabilities: [{ type: 'AGENT_UPDATE' }, { type: 'AGENT_DRAINING' }, { type: 'QUOTA_V2' }],
    };
    this.#maintenance = new Maintenance(this.records, this.id);
    const allocator = new Allocator(this.records, { masterId: this.id, allocationIntervalMs, maintenance: this.#maintenance });
    this.#allocator = allocator;
    this.frameworks = new Frameworks(this.records, allocator, this.#maintenance, {
      masterInfo: this.info,
      recoveredAgents: this.#recovered,
    });
    const pingMs = Math.min(maxPingIntervalMs, agentLostAfterMs / minMissedPings);
    this.agents = new Agents(this.records, allocator, this.frameworks, {
      masterId: this.id,
      lostAfterMs: agentLostAfterMs,
      pings: Math.round(agentLostAfterMs / pingMs),
      recoveredAgents: this.#recovered,
      saveAgents,
    });
    setInterval(() => this.agents.ping(), pingMs).unref();
  }

  /** Starts leading. `agentIds` are the previously admitted agents, which are expected to reregister. */
  lead(agentIds: readonly string[]): void {
    this.electedTime = seconds();
    for (const id of agentIds) if (!this.records.agents.has(id)) this.#recovered.add(id);
  }

  get maintenance(): Pick<Maintenance, 'schedule' | 'status'> {
    return this.#maintenance;
  }

  /** Replaces the schedule and rescinds all offers, whose unavailability may be stale. Returns an error message or `null`. */
  scheduleMaintenance(schedule: Message): string | null {
    const error = this.#maintenance.update(schedule);
    if (error !== null) return error;
    this.#allocator.rescind([...this.records.offers.values()]);
    this.#allocator.allocateSoon();
    return null;
  }
}
