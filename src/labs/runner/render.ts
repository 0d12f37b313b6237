/** Renders a lab as text: each step, its effects, and the state of every node. */
import type { Frame, Scenario } from '../engine/scenario.ts';
import { frameAt, lengthOf, type Choice, type Player } from '../engine/player.ts';
import { table } from '../../util/output.ts';

/**
 * @param of the total number of steps
 *
 * @param maxLines the most lines to show for the step's moves; the last ones are kept
 */
export function frameText(frame: Frame, of: number, maxLines = Number.POSITIVE_INFINITY): string {
  const moves = frame.moves.flatMap(({ label, sentences }) => [
    // A move that the user chose is already the step's title.
    ...(frame.title === `${label}.` ? [] : [`    ${label}`]),
    ...sentences.map((sentence) => `        ${sentence}`),
  ]);
  const columns = Object.keys(frame.nodes[0] ?? {});
  const rows = [columns, ...frame.nodes.map((row) => columns.map((column) => row[column] ?? ''))];
  return [
    `${frame.number}/${of}  ${frame.title}`,
    ...(moves.length > maxLines ? [`    … ${moves.length - maxLines} lines`, ...moves.slice(moves.length - maxLines)] : moves),
    '',
    ...table(rows)
      .trimEnd()
      .split('\n')
      .map((line) => `  ${line}`),
    ...frame.broken.map((sentence) => `  Invariant violated: ${sentence}`),
    '',
    '',
  ].join('\n');
}

/** The step, the nodes' messages and any violated invariant, without the table. */
export function briefText(frame: Frame, of: number): string {
  const sentences = frame.moves.flatMap((move) => move.sentences.map((sentence) => `       ${sentence}\n`));
  const broken = frame.broken.map((sentence) => `       Invariant violated: ${sentence}\n`);
  return `${`${frame.number}/${of}`.padStart(5)}  ${frame.title}\n${sentences.join('')}${broken.join('')}`;
}

export const headText = ({ name, about }: Pick<Scenario, 'name' | 'about'>): string => `${name}: ${about}\n\n`;

export interface Size {
  readonly rows: number;
  readonly columns: number;
}

/** The full screen: the step and the available moves. Moves are truncated, so that the title stays visible on a short terminal. */
export function screenText(player: Player, choices: readonly Choice[], typed: string, { rows, columns }: Size): string {
  const frame = frameAt(player);
  const flying = frame.flying.length === 0 ? '' : `  in flight: ${frame.flying.length}\n`;
  const free = choices.length === 0 ? '' : `${choices.map(({ label }, k) => `  ${String(k + 1).padStart(3)}  ${label}`).join('\n')}\n\n`;
  const keys =
    choices.length === 0
      ? 'space or →: next   ←: back   a: all   f: any move   q: quit'
      : `a number and Enter: that move   ←: back   ${player.isFree ? '' : 'f: no move   '}s: the scenario again   q: quit   ${typed}`;
  const screen = (maxLines: number): string =>
    `${headText(player.scenario)}${frameText(frame, lengthOf(player), maxLines)}${flying}${free}${keys}\n`;
  const heightOf = (text: string): number =>
    text.split('\n').reduce((height, line) => height + Math.max(1, Math.ceil(line.length / columns)), 0);
  let maxLines = frame.moves.reduce((lines, { sentences }) => lines + 1 + sentences.length, 0);
  while (maxLines > 0 && heightOf(screen(maxLines)) > rows) maxLines -= 1;
  return screen(maxLines);
}
