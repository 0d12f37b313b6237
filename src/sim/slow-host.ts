/** An overloaded host that runs the daemons and the containers. Each of them stalls again and again, but none fails. */
import type { RegentEvent } from '../domain/events/catalog.ts';
import type { LoadCounters } from '../domain/monitoring/host-load.ts';
import type { Place } from './network.ts';
import type { Random } from './random.ts';
import type { SimWorld } from './world.ts';

const tickMs = 500;
const stallChance = 0.05;
/** Longer than the daemon lease, and than a container may be unresponsive on a quiet host. */
const longestStallMs = 14_000;
/** After this long, an earlier fault no longer explains an eviction. */
const aftermathMs = 120_000;

export class SlowHost {
  readonly #world: SimWorld;
  /** When each stalled place runs again. */
  readonly #stalled = new Map<Place, number>();
  #period = { fromMs: 0, untilMs: 0 };
  #waitedBeforeMs = 0;
  /** The containers that were healthy when the slowness began, and the number of faults including that one. */
  #protected: { readonly taskIds: readonly string[]; readonly faults: number } | null = null;

  constructor(world: SimWorld) {
    this.#world = world;
  }

  get isSlow(): boolean {
    return this.#world.clock.now() < this.#period.untilMs;
  }

  isStalled(place: Place): boolean {
    return this.#stalled.has(place);
  }

  counters(): LoadCounters {
    const atMs = this.#world.clock.now();
    const cpuWaitMs = this.#waitedBeforeMs + Math.min(atMs, this.#period.untilMs) - this.#period.fromMs;
    return { atMs, cpuRunMs: 0, cpuWaitMs, diskWaitMs: 0, nicedMs: 0, runnablePerCpu: 0 };
  }

  /** The caller must log the fault next. */
  begin(random: Random, forMs: number): void {
    const { clock, containers, daemons, name, lastFaultMs } = this.#world;
    const taskIds = (): readonly string[] => containers.livingOf(name).map(({ taskId }) => taskId);
    const isOnlyFault = this.#world.isHealthy() && (this.#faults() === 0 || clock.now() - lastFaultMs > aftermathMs);
    this.#protected = isOnlyFault ? { taskIds: taskIds(), faults: this.#faults() + 1 } : null;
    this.#waitedBeforeMs = this.counters().cpuWaitMs;
    const period = { fromMs: clock.now(), untilMs: clock.now() + forMs };
    this.#period = period;
    const tick = (): void => {
      if (this.#period !== period) return;
      if (!this.isSlow) return this.end();
      for (const [place, untilMs] of this.#stalled) if (untilMs <= clock.now()) this.#resume(place);
      for (const place of [...daemons.places, ...taskIds()])
        if (random.chance(stallChance)) this.#stall(place, random.int(tickMs, longestStallMs));
      clock.setTimeout(tick, tickMs);
    };
    tick();
  }

  end(): void {
    this.#period.untilMs = Math.min(this.#period.untilMs, this.#world.clock.now());
    for (const place of this.#stalled.keys()) this.#resume(place);
  }

  /** The invariant: slowness alone costs no container, and is not reported as a lost quorum. */
  isViolatedBy({ code, fields }: RegentEvent): boolean {
    const isDestroyed = (code === 'container.evicting' || code === 'container.lost') && fields.cause === 'failure';
    const isForbidden = code === 'quorum.lost' || (isDestroyed && this.#protected?.taskIds.includes(fields.taskId) === true);
    return isForbidden && this.#protected?.faults === this.#faults();
  }

  #faults(): number {
    return this.#world.story.filter(({ source }) => source === 'fault').length;
  }

  #stall(place: Place, forMs: number): void {
    const { containers, network, clock } = this.#world;
    if (containers.all.get(place)?.frozen ?? network.isFrozen(place)) return;
    this.#stalled.set(place, clock.now() + forMs);
    if (containers.all.has(place)) containers.freeze(place, true);
    else network.freeze(place);
  }

  #resume(place: Place): void {
    const { containers, network } = this.#world;
    this.#stalled.delete(place);
    if (containers.all.has(place)) containers.freeze(place, false);
    else network.wake(place);
  }
}
