import { tryCommand } from '../../../util/process.ts';

const timeoutMs = 10_000;

/** Runs a program and returns its stdout. @throws {Error} with the end of its stderr if it fails or takes longer than 10 s */
export async function command(program: string, args: readonly string[], input?: string): Promise<string> {
  const { exitCode, stdout, stderr } = await tryCommand(program, args, { input, timeoutMs, env: process.env });
  if (exitCode === 0) return stdout;
  throw new Error(`${program} ${args.slice(0, 4).join(' ')}: ${stderr.trim().slice(-600) || `exit status ${exitCode}`}`);
}
