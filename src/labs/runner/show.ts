/** Shows a scenario as JSON, as text, interactively, or in the inspector. */
import { play, type Scenario } from '../engine/scenario.ts';
import { untilInterrupted } from '../../util/interrupted.ts';
import type { Output } from '../../util/output.ts';
import { playFromInput, playInTerminal } from './interactive.ts';
import { briefText, frameText, headText } from './render.ts';

export interface PlayOptions {
  /** Print all steps, even on a terminal. */
  readonly auto?: boolean;
  /** The user chooses the moves. */
  readonly free?: boolean;
  /** Omit the node table after each step. */
  readonly brief?: boolean;
}

export async function showScenario(scenario: Scenario, { auto, free, brief }: PlayOptions, output: Output): Promise<void> {
  if (output.json) {
    output.out(`${JSON.stringify({ scenario: scenario.name, about: scenario.about, steps: play(scenario).frames })}\n`);
    return;
  }
  const isInteractive = auto !== true && process.stdin.isTTY === true && process.stdout.isTTY === true;
  if (isInteractive) return playInTerminal(scenario, output, free === true);
  if (free === true) return playFromInput(scenario, output);
  const { frames } = play(scenario);
  const text = brief === true ? briefText : frameText;
  output.out(headText(scenario) + frames.map((frame) => text(frame, frames.length)).join(''));
}

/** Serves the scenario in the inspector until interrupted. */
export async function inspectScenario(scenario: Scenario, port: number, { out, err, json, quiet }: Output): Promise<void> {
  const interrupted = untilInterrupted();
  const { startLab } = await import('./live-lab.ts');
  const running = await startLab(scenario, port);
  out(json ? `${JSON.stringify({ url: running.url })}\n` : `inspector: ${running.url}\n`);
  if (!quiet && !json) err('Step through the scenario or choose any move in the page. Press Ctrl-C to stop.\n');
  await interrupted;
  await running.close();
}
