/** Converts a counterexample of the search into a scenario, so that it can be played like any other. */
import { deliverOne, happeningOf, play, type Beat, type Scenario, type Wanted } from './scenario.ts';
import type { LabMutant } from './mutant.ts';
import type { Counterexample, Step } from './search.ts';

/** Each step of the search becomes one step of the scenario, which ends at the first violation. */
export function scenarioOf<Ghost>(mutant: LabMutant<Ghost>, { steps, sentence }: Counterexample): Scenario<Ghost> {
  const { lab, name, about, isOnce = false } = mutant;
  const beats = steps.map((step, k): Beat => ({
    title: titleOf(lab, step),
    moves: movesFor(step, isOnce ? [] : steps.slice(k + 1)),
  }));
  const scenario = { name, about: `${about} ${sentence}`, lab, beginning: 'Initial state.', beats };
  // The search also lists the prompt deliveries of its last step, which may come after the violation.
  const end = play(scenario).frames.findIndex(({ broken }) => broken.length > 0);
  return end === -1 ? scenario : { ...scenario, beats: beats.slice(0, end) };
}

/** Delivery consumes a message in playback but not in the search, so one that is delivered again later must be duplicated first. */
function movesFor(step: Step, later: readonly Step[]): readonly Wanted[] {
  if (step.kind !== 'deliver') return [step];
  const text = JSON.stringify(step.message);
  const isNeeded = later.some((other) => other.kind === 'deliver' && JSON.stringify(other.message) === text);
  return [...(isNeeded ? [{ ...deliverOne(step.message), kind: 'duplicate' as const }] : []), deliverOne(step.message)];
}

function titleOf(lab: Pick<LabMutant['lab'], 'label'>, step: Step): string {
  switch (step.kind) {
    case 'deliver':
      return `${lab.label(step.message)} arrives.`;
    case 'timer':
      return `The timer ${step.timer} of ${step.node} expires.`;
    case 'event':
      return `${happeningOf(lab, step)}.`;
  }
}
