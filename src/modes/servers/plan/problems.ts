import { MachineError } from '../../../domain/errors.ts';
import type { Problem } from '../../../host/checks/result.ts';

/** @throws {MachineError} that lists all problems, so that one run shows everything to fix */
export function requireNone(problems: readonly Problem[]): void {
  const [first, second] = problems;
  if (first === undefined) return;
  if (second === undefined) throw new MachineError(first.message, { next: `${first.fix} No host was changed.` });
  throw new MachineError(`the preflight found ${problems.length} problems:${listProblems(problems)}`, { next: 'No host was changed.' });
}

/** Starts an indented line for each problem. Consecutive problems with the same fix show it once. */
export function listProblems(problems: readonly Problem[]): string {
  return problems
    .map(({ message, fix }, position) => `\n  ${message}${problems[position + 1]?.fix === fix ? '' : `\n    ${fix}`}`)
    .join('');
}
