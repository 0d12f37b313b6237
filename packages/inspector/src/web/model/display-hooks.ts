/** Display hooks that a plug-in can override. The defaults show names and sentences unchanged. */
import type { Outline } from '../../chart/outline.ts';
import type { DecisionEvent, MachineDefinition } from '../../feed-format.ts';
import type { Cause } from './cause.ts';
import { rootLanes, sayRoots, type Lane } from './lanes.ts';
import type { Store } from './store.ts';

export interface DisplayHooks {
  /** The display name of an actor at a position in the store. */
  readonly sayActor: (store: Store, name: string, position: number) => string;
  /** A log entry's text, with the display names that applied when it was logged. */
  readonly saySentence: (store: Store, line: Pick<DecisionEvent, 'seq' | 'sentence' | 'displayNames'>) => string;
  /** Shortens the result of `saySentence` for a toast or a badge. */
  readonly shorten: (store: Store, text: string) => string;
  /** The cause of a log entry. `processed` is the default: the event that its actor was processing. */
  readonly cause: (store: Store, line: DecisionEvent, processed: Cause | undefined) => Cause | undefined;
  /** A summary of the facts at a position, as short phrases. */
  readonly sayFacts: (store: Store, position: number) => readonly string[];
  /** A tooltip that explains the terms in a text. */
  readonly explain: (text: string) => string | undefined;
  /** The timeline's lanes. */
  readonly lanes: (store: Store) => readonly Lane[];
  /** The main path through a machine, if its author has laid one out. */
  readonly outline: (definition: MachineDefinition) => Outline | undefined;
}

export const displayHooks: DisplayHooks = {
  sayActor: (_store, name) => name,
  saySentence: (_store, { sentence }) => sentence,
  shorten: (_store, text) => text,
  cause: (_store, _line, processed) => processed,
  sayFacts: sayRoots,
  explain: () => undefined,
  lanes: rootLanes,
  outline: () => undefined,
};
