/** A protocol with one injected bug, in the smallest instance in which the search finds a violation. */
import type { Instance } from './search.ts';

export interface LabMutant<Ghost = unknown> extends Instance<Ghost> {
  /** A short name in kebab-case. */
  readonly name: string;
  /** A one-sentence description of the bug. */
  readonly about: string;
  /** The name of the invariant that it violates. */
  readonly breaks: string;
}
