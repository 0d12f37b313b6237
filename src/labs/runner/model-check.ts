/** Model-checks a lab: its small instances, which must hold, and its mutants, which must fail. */
import type { LabMutant } from '../engine/mutant.ts';
import { scenarioOf } from '../engine/replay.ts';
import type { Scenario } from '../engine/scenario.ts';
import { search } from '../engine/search.ts';
import type { SmallInstance } from '../labs.ts';

export interface InstanceCheck {
  /** The instance's description. */
  readonly instance: string;
  readonly ok: boolean;
  readonly states: number;
  readonly steps: number;
  readonly depth: number;
  readonly tookMs: number;
  /** The outcome, as text for the user. */
  readonly verdict: string;
}

/** Checks the invariants in every reachable state, and compares the number of states with the published one, if any. */
export function checkInstance({ says, instance, published }: SmallInstance): InstanceCheck {
  const startedMs = performance.now();
  const { states, steps, depth, isComplete, counterexample } = search(instance);
  const tookMs = Math.round(performance.now() - startedMs);
  const ok = counterexample === null && isComplete && states === (published ?? states);
  const held = published === undefined ? 'all invariants hold' : `the published count is ${published} states`;
  const verdict = isComplete ? held : (counterexample?.sentence ?? 'the search is incomplete');
  return { instance: says, ok, states, steps, depth, tookMs, verdict };
}

/** Finds the shortest trace in which a mutant violates an invariant. `scenario` is `null` if the searched `states` contain none. */
export function findCounterexample(mutant: LabMutant): { readonly scenario: Scenario | null; readonly states: number } {
  const { counterexample, states } = search(mutant);
  return { scenario: counterexample === null ? null : scenarioOf(mutant, counterexample), states };
}
