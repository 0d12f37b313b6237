/** Whether an actor is running and, if not, why. */
import { madeEvent, type ActorState, type ProgramState } from '../../feed-format.ts';
import type { StateWords } from '../../state-words.ts';

export interface Condition {
  readonly tone: StateWords['tone'];
  /** `null` while the actor runs. The page then shows its state instead. */
  readonly word: string | null;
}

/** React's StrictMode creates each actor twice and starts only one of them. */
export function hasStarted({ last }: Pick<ActorState, 'last'>): boolean {
  return last !== null && last.eventType !== madeEvent;
}

/** @param programs the programs known at that moment, which exclude those that disconnected long ago */
export function conditionOf({ kind, snapshot, programId, last }: ActorState, programs: readonly ProgramState[]): Condition {
  switch (snapshot.status) {
    case 'error':
      return { tone: 'bad', word: 'error' };
    case 'stopped':
    case 'done':
      return { tone: 'idle', word: snapshot.status };
    case 'active':
      if (programs.find(({ id }) => id === programId)?.connected !== true) return { tone: 'idle', word: 'disconnected' };
      // Only a machine reports its start, so any other active actor counts as running.
      if (kind === 'machine' && !hasStarted({ last })) return { tone: 'idle', word: 'not started' };
      return { tone: 'good', word: null };
  }
}
