import { basename } from 'node:path';
import { MachineError } from '../../domain/errors.ts';
import { tryCommand } from '../../util/process.ts';
import { programEnvironment } from '../../util/program-environment.ts';
import type { RunOptions } from './part.ts';

/** The `run` of a part's hooks. */
export async function runProgram(program: string, args: readonly string[], options: RunOptions = {}): Promise<string> {
  const { exitCode, stdout, stderr } = await tryCommand(program, args, { ...options, env: { ...programEnvironment(), ...options.env } });
  if (exitCode === 0) return stdout;
  const command = [basename(program), ...args.filter((arg) => !arg.startsWith('-')).slice(0, 3)].join(' ');
  throw new MachineError(`${command} failed: ${(stderr.trim() || stdout.trim()).slice(-1_500) || `exit status ${exitCode}`}`);
}
