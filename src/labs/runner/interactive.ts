/** Plays a lab interactively: with single keys on a terminal, or with lines from standard input. */
import { emitKeypressEvents } from 'node:readline';
import { createInterface } from 'node:readline/promises';
import { back, beginPlay, choices, choose, frameAt, lengthOf, next, toTheEnd, type Player } from '../engine/player.ts';
import type { Scenario } from '../engine/scenario.ts';
import { frameText, headText, screenText } from './render.ts';
import type { Output } from '../../util/output.ts';

/** Plays one step per key press. @param isFree whether to start in free play, in which the user chooses the moves */
export async function playInTerminal(scenario: Scenario, { out, move }: Output, isFree: boolean): Promise<void> {
  let player = beginPlay(scenario);
  let choosing = isFree;
  let typed = '';
  const draw = (): void => {
    move('\u001b[2J\u001b[H');
    const { rows, columns } = process.stdout;
    // A terminal of unknown size reports 0.
    out(screenText(player, choosing ? choices(player) : [], typed, { rows: rows || 24, columns: columns || 80 }));
  };
  emitKeypressEvents(process.stdin);
  process.stdin.setRawMode(true);
  process.stdin.resume();
  try {
    draw();
    await new Promise<void>((resolve) => {
      const onKey = (text: string | undefined, key: { readonly name?: string; readonly ctrl?: boolean }): void => {
        if (key.name === 'q' || (key.ctrl === true && (key.name === 'c' || key.name === 'd'))) {
          process.stdin.off('keypress', onKey);
          return resolve();
        }
        if (key.name === 'left' || key.name === 'p') player = back(player);
        else if (key.name === 's') [player, choosing] = [beginPlay(scenario), false];
        else if (key.name === 'f') [choosing, typed] = [!choosing || player.isFree, ''];
        else if (choosing && key.name === 'return') [player, typed] = [applyChoice(player, typed), ''];
        else if (choosing && /^\d$/.test(text ?? '')) typed += text;
        else if (choosing && key.name === 'backspace') typed = typed.slice(0, -1);
        else if (!choosing && key.name === 'a') player = toTheEnd(player);
        else if (!choosing && (key.name === 'right' || key.name === 'space' || key.name === 'return' || key.name === 'n'))
          player = next(player);
        draw();
      };
      process.stdin.on('keypress', onKey);
    });
  } finally {
    process.stdin.setRawMode(false);
    process.stdin.pause();
  }
}

function applyChoice(player: Player, typed: string): Player {
  const choice = choices(player)[Number(typed) - 1];
  return choice === undefined ? player : choose(player, choice);
}

/** Free play without a terminal. Each input line is a move's number, `back`, `next` or `quit`. */
export async function playFromInput(scenario: Scenario, { out }: Output): Promise<void> {
  let player = beginPlay(scenario);
  const printStep = (): void => {
    const lines = choices(player).map(({ label }, k) => `  ${String(k + 1).padStart(3)}  ${label}\n`);
    out(`${frameText(frameAt(player), lengthOf(player))}${lines.join('')}`);
  };
  out(headText(scenario));
  printStep();
  for await (const line of createInterface({ input: process.stdin })) {
    const word = line.trim();
    if (word === 'quit') break;
    if (word === 'back') player = back(player);
    else if (word === 'next' || word === '') player = next(player);
    else if (choices(player)[Number(word) - 1] === undefined) {
      out(`"${word}" is not a valid move: enter a number, next, back or quit\n`);
      continue;
    } else player = applyChoice(player, word);
    printStep();
  }
}
