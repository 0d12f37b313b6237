import type { Seq } from '../../feed-format.ts';

/** The cause of a log entry, and where the page shows it. */
export interface Cause {
  readonly seq: Seq;
  /** The name of the view. */
  readonly view: string;
  readonly text: string;
}
