import type { FailoverPhase, Phases } from '../../domain/monitoring/failovers.ts';

/** Divides one outage into phases. */
export class PhaseMeter {
  /** The time of each phase that has ended. */
  readonly #sums: Record<FailoverPhase, number> = { election: 0, fencing: 0, jupyter: 0, route: 0 };
  #current: { readonly phase: FailoverPhase; readonly sinceMs: number } | null = null;

  note(phase: FailoverPhase, atMs: number): void {
    if (this.#current !== null) this.#sums[this.#current.phase] += Math.max(0, atMs - this.#current.sinceMs);
    this.#current = { phase, sinceMs: atMs };
  }

  /**
   * Splits a period into phases that add up to its rounded duration. Any part that was not observed counts as election, which comes first.
   */
  between(startMs: number, endMs: number): Phases {
    this.note('route', endMs);
    let restMs = Math.round(endMs - startMs);
    const take = (phase: FailoverPhase): number => {
      const ms = Math.max(0, Math.min(restMs, Math.round(this.#sums[phase])));
      restMs -= ms;
      return ms;
    };
    const routeMs = take('route');
    const jupyterMs = take('jupyter');
    const fencingMs = take('fencing');
    return { electionMs: restMs, fencingMs, jupyterMs, routeMs };
  }
}
