/**
 * Interactive playback of a lab: step forward, step back, or leave the scenario and make any possible move. A player is immutable and keeps
 * every earlier run, so stepping back needs no undo.
 */
import { movesOf } from './lab.ts';
import { beginRun, goOn, labelOf, type Frame, type Run, type Scenario } from './scenario.ts';
import { runningTimers, type Move } from './world.ts';

export interface Player<Ghost = unknown> {
  readonly scenario: Scenario<Ghost>;
  /** The run as it was after each step, starting with the initial state. */
  readonly runs: readonly Run<Ghost>[];
  /** Index of the current run in `runs`. */
  readonly at: number;
  /** Whether the user has left the scenario to choose moves freely. */
  readonly isFree: boolean;
}

export interface Choice {
  readonly move: Move;
  /** Such as `deliver vote A → C (term 1, granted)`. */
  readonly label: string;
}

export function beginPlay<Ghost>(scenario: Scenario<Ghost>): Player<Ghost> {
  return { scenario, runs: [beginRun(scenario.lab, scenario.beginning)], at: 0, isFree: false };
}

const runAt = <Ghost>({ runs, at }: Player<Ghost>): Run<Ghost> => {
  const run = runs[at];
  if (run === undefined) throw new RangeError(`there is no step ${at}`);
  return run;
};

export function frameAt<Ghost>(player: Player<Ghost>): Frame {
  const frame = runAt(player).frames.at(-1);
  if (frame === undefined) throw new RangeError('a run has its beginning');
  return frame;
}

/** Number of steps, including the initial state. Free play has no end, so there it counts the steps so far. */
export function lengthOf({ scenario, runs, isFree }: Player): number {
  return isFree ? runs.length : scenario.beats.length + 1;
}

/** Advances to the next step, reusing it if it was played before. At the end it returns the same player. */
export function next<Ghost>(player: Player<Ghost>): Player<Ghost> {
  const { scenario, runs, at, isFree } = player;
  if (at + 1 < runs.length) return { ...player, at: at + 1 };
  const beat = isFree ? undefined : scenario.beats[at];
  if (beat === undefined) return player;
  return { ...player, runs: [...runs, goOn(runAt(player), beat.title, beat.moves)], at: at + 1 };
}

export const back = <Ghost>(player: Player<Ghost>): Player<Ghost> => ({ ...player, at: Math.max(0, player.at - 1) });

export function toTheEnd<Ghost>(player: Player<Ghost>): Player<Ghost> {
  const further = next(player);
  return further === player ? player : toTheEnd(further);
}

/** All moves that are possible at the current step. */
export function choices(player: Player): readonly Choice[] {
  const { lab, world } = runAt(player);
  const timersOf = (node: string): Iterable<string> => {
    const snapshot = world.nodes[node];
    return snapshot === undefined ? [] : runningTimers(snapshot).keys();
  };
  return movesOf(lab, world, timersOf).map((move) => ({ move, label: labelOf(lab, world, move) }));
}

/** Makes a move of the user's choice, and discards any later steps. */
export function choose<Ghost>(player: Player<Ghost>, { move, label }: Choice): Player<Ghost> {
  const { runs, at } = player;
  const run = goOn(runAt(player), `${label}.`, [move]);
  return { ...player, runs: [...runs.slice(0, at + 1), run], at: at + 1, isFree: true };
}
