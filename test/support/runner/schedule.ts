/** Orders the steps of a test run. Cluster tests mostly wait, so steps without time limits use the CPU meanwhile. */
import { runInBackground, runInForeground, type Outcome, type Step } from './steps.ts';
import { formatTime } from './summary.ts';

export interface ScheduledStep extends Step {
  /**
   * `alone` needs a quiet machine. `shared` tolerates background work. `background` runs beside the `shared` steps, or in the foreground
   * if there are none.
   */
  readonly mode: 'alone' | 'shared' | 'background';
}

/**
 * Runs every step, also after a failure. The output of background steps is printed between foreground steps.
 *
 * @param phases each one starts when all steps of the previous one have ended
 * @param print resolves once the text is written, because the next step writes to the same stream
 * @param signal stops the running steps and skips the others
 */
export async function runSteps(
  phases: readonly (readonly ScheduledStep[])[],
  print: (text: string) => Promise<unknown>,
  signal?: AbortSignal,
): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = [];
  const unprinted: string[] = [];
  const isStopped = (): boolean => signal?.aborted === true;
  let printedCount = 0;
  const heading = (name: string): string =>
    `\n== ${name} (step ${(printedCount += 1)} of ${phases.flat().length}, at ${formatTime(performance.now())})\n`;

  for (const steps of phases) {
    const background = steps.some(({ mode }) => mode === 'shared') ? steps.filter(({ mode }) => mode === 'background') : [];
    const pending = [...background];
    let queue: Promise<void> | undefined;
    const runBackground = async (): Promise<void> => {
      for (const step of background) {
        if (isStopped()) return;
        const { output, ...outcome } = await runInBackground(step, signal);
        pending.shift();
        outcomes.push(outcome);
        unprinted.push(heading(outcome.name) + output);
      }
    };
    const awaitBackground = async (): Promise<void> => {
      if (queue === undefined || pending.length === 0 || isStopped()) return queue;
      await print(`${unprinted.splice(0).join('')}\nWaiting for ${pending.map(({ name }) => name).join(', ')} …\n`);
      await queue;
    };

    for (const step of steps.filter((each) => !background.includes(each))) {
      if (step.mode === 'shared') queue ??= runBackground();
      else await awaitBackground();
      if (isStopped()) break;
      await print(unprinted.splice(0).join('') + heading(step.name));
      outcomes.push(await runInForeground(step, signal));
    }
    await awaitBackground();
    if (isStopped()) break;
    await print(unprinted.splice(0).join(''));
  }
  return outcomes;
}
