import type { Tab } from '../features/outputs/tab.ts';
import type { World } from './world.ts';

/** Uses a tool and checks the result. Round 1 is before the failover, and round 2 after it, in the same page. */
export type Use = (round: 1 | 2) => Promise<void>;

/** A row of docs/extensions.md. */
export interface Tool {
  readonly name: string;
  /** What a user installs. The first is the package whose version the table gives. */
  readonly packages: readonly [string, ...string[]];
  /** What each round checks, as the table states it. */
  readonly tested: string;
  readonly prepare: (world: World) => Promise<Use>;
}

/** Runs one cell. */
export async function runCell(tab: Tab, index: number): Promise<void> {
  await tab.cell(index).locator('.jp-InputPrompt').click();
  await tab.menu('Run', 'notebook:run-cell');
}
