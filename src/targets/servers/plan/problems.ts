import { MachineError } from '../../../domain/errors.ts';

export interface Problem {
  /** The message, which starts with the host's name. */
  readonly problem: string;
  readonly fix: string;
}

/** @throws {MachineError} that lists all problems, so that one run shows everything to fix */
export function requireNone(problems: readonly Problem[]): void {
  const [first, second] = problems;
  if (first === undefined) return;
  if (second === undefined) throw new MachineError(first.problem, { next: `${first.fix} No host was changed.` });
  const lines = problems.map(({ problem, fix }, position) => (problems[position + 1]?.fix === fix ? problem : `${problem}\n    ${fix}`));
  throw new MachineError(`the preflight found ${problems.length} problems:\n  ${lines.join('\n  ')}`, { next: 'No host was changed.' });
}
