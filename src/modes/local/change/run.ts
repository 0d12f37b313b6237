/** Runs the `localChange` statechart with the steps of an upgrade or of an `apply`. */
import { createActor, fromPromise, toPromise } from 'xstate';
import { errorOf, type LocalPlan, type Progress } from '../../../domain/changes/local-plan.ts';
import { localChangeMachine, type Position } from '../../../machines/changes/local-change.machine.ts';

type Slot = keyof NonNullable<Parameters<typeof localChangeMachine.provide>[0]['actors']>;

/** Each step must be safe to repeat. One that the plan does not need may be absent. */
export type Steps = { readonly [Name in Slot]?: (input: Name extends 'record' ? Progress : Position) => unknown };

/** @throws unless the change was applied. The error says what the cluster runs; its code is `REGENT_ROLLED_BACK` after a restart's rollback */
export async function runChange(plan: LocalPlan, steps: Steps): Promise<void> {
  const actors = Object.entries(steps).map(
    ([name, work]) => [name, fromPromise(({ input }) => Promise.try(work, input as never))] as const,
  );
  const actor = createActor(localChangeMachine.provide({ actors: Object.fromEntries(actors) }), { input: plan });
  const error = errorOf(plan, await toPromise(actor.start()));
  if (error !== null) throw error;
}
