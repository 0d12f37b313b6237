/** The number of rounds in a benchmark, and the order of the sides in each. */
import assert from 'node:assert/strict';

/** Returns the number of rounds that the environment asks for, or else the default. */
export function roundsOr(defaultRounds: number, given = process.env['REGENT_BENCH_ROUNDS'] ?? process.env['REGENT_ROUNDS']): number {
  const rounds = Number(given ?? defaultRounds);
  assert.ok(Number.isInteger(rounds) && rounds > 0, 'REGENT_BENCH_ROUNDS takes a positive integer');
  return rounds;
}

/** Reverses the sides in every other round, so that none always profits from going first or last. */
export function inOrderOf<Side>(round: number, sides: readonly Side[]): readonly Side[] {
  return round % 2 === 0 ? sides : sides.toReversed();
}

/** Runs each turn once per round, and resolves to the results of each turn. */
export async function takeTurns<Result>(rounds: number, turns: readonly (() => Promise<Result>)[]): Promise<Result[][]> {
  const sides = turns.map((turn) => ({ turn, results: [] as Result[] }));
  for (let round = 0; round < rounds; round += 1) for (const { turn, results } of inOrderOf(round, sides)) results.push(await turn());
  return sides.map(({ results }) => results);
}
