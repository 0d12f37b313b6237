/** Runs the tests that the model checker registers, and returns their results instead of failing. */
import type { AnyStateMachine } from 'xstate';
import { describeModel, type ModelOptions } from '#model-tests';

type Outcomes = Readonly<Record<string, string>>;

export const builtIn = 'never ends in an error, runs exactly the actors of its states, and never gets stuck';

/** `ok` or the failure's message, by test name. */
export function outcomes(describe: (runner: { test: (name: string, run: () => void) => void }) => void): Outcomes {
  const results: Record<string, string> = {};
  describe({
    test: (name, run) => {
      try {
        run();
        results[name] = 'ok';
      } catch (error) {
        results[name] = (error as Error).message;
      }
    },
  });
  return results;
}

export function model<M extends AnyStateMachine>(machine: M, options: ModelOptions<M> = {}): Outcomes {
  return outcomes((runner) => describeModel(machine, { ...options, ...runner }));
}
