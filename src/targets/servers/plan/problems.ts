import { MachineError } from '../../../domain/errors.ts';
import type { Problem } from '../../../provision/checks/result.ts';

/** @throws {MachineError} that lists all problems, so that one run shows everything to fix */
export function requireNone(problems: readonly Problem[]): void {
  const [first, second] = problems;
  if (first === undefined) return;
  if (second === undefined) throw new MachineError(first.message, { next: `${first.fix} No host was changed.` });
  const lines = problems.map(({ message, fix }, position) => (problems[position + 1]?.fix === fix ? message : `${message}\n    ${fix}`));
  throw new MachineError(`the preflight found ${problems.length} problems:\n  ${lines.join('\n  ')}`, { next: 'No host was changed.' });
}
