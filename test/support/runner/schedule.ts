/** Orders the steps of a test run. Cluster tests mostly wait, so steps without time limits use the CPU meanwhile. */
import { runStep, type Outcome, type Step } from './steps.ts';

export interface ScheduledStep extends Step {
  /**
   * `alone` needs a quiet machine. `shared` tolerates background work. `background` runs beside the `shared` steps, or in the foreground
   * if there are none. `build` runs beside the following steps, until one of them awaits it.
   */
  readonly mode: 'alone' | 'shared' | 'background' | 'build';
  readonly awaitsBuild?: true;
}

export interface Observer {
  onStart?(step: Step): void;
  onEnd?(step: Step, outcome: Outcome): void;
}

/**
 * Runs every step, also after a failure, and returns the outcomes in the order of their ends.
 *
 * @param phases each one starts when all steps of the previous one have ended
 * @param signal stops the running steps and skips the others
 */
export async function runSteps(
  phases: readonly (readonly ScheduledStep[])[],
  observer: Observer,
  signal?: AbortSignal,
): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = [];
  const runInTurn = async (steps: readonly Step[], isBackground: boolean): Promise<void> => {
    for (const step of steps) {
      if (signal?.aborted === true) return;
      observer.onStart?.(step);
      const outcome = await runStep(step, isBackground, signal);
      outcomes.push(outcome);
      observer.onEnd?.(step, outcome);
    }
  };

  for (const steps of phases) {
    const background = steps.some(({ mode }) => mode === 'shared') ? steps.filter(({ mode }) => mode === 'background') : [];
    let queue: Promise<void> | undefined;
    let build: Promise<void> | undefined;
    for (const step of steps.filter((each) => !background.includes(each))) {
      if (step.mode === 'build') {
        build = runInTurn([step], false);
        continue;
      }
      if (step.mode === 'shared') queue ??= runInTurn(background, true);
      else await queue;
      if (step.awaitsBuild === true) await build;
      await runInTurn([step], false);
    }
    await build;
    await queue;
  }
  return outcomes;
}
