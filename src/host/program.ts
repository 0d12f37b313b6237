/** A long-running program of a host, described independently of the supervisor that runs it. */
import { join } from 'node:path';

export type Environment = Readonly<Record<string, string>>;

export interface Program {
  /** The executable and its arguments, unquoted. */
  readonly command: readonly string[];
  readonly env?: Environment;
}

/** Where Regent is installed on a host. */
export interface Runtime {
  readonly nodeProgram: string;
  /** The folder that contains `src`. */
  readonly sourceDir: string;
}

/** The embedded Calico's wrapper scripts read both variables. */
export function nodeEnvironment({ nodeProgram, sourceDir }: Runtime): Environment {
  return { REGENT_NODE: nodeProgram, NODE_COMPILE_CACHE: join(sourceDir, '.cache/compile') };
}

/** Node flags that save memory in a mostly idle program: a small young generation, one worker thread and no optimizing compiler. */
export const lowMemoryFlags: readonly string[] = ['--max-semi-space-size=1', '--v8-pool-size=1', '--no-opt', '--no-maglev'];

/** Units and installed copies execute only the files of this folder, so that other code can move without a change to a unit. */
export const binPath = (sourceDir: string, entry: string): string => join(sourceDir, 'src/bin', entry);

/** @param entry a file of src/bin */
export function regentProgram(runtime: Runtime, entry: string, args: readonly string[], nodeFlags: readonly string[] = []): Program {
  return { env: nodeEnvironment(runtime), command: [runtime.nodeProgram, ...nodeFlags, binPath(runtime.sourceDir, entry), ...args] };
}

/** `--name value` for each option that has a value. */
export function flags(options: Readonly<Record<string, string | number | undefined>>): readonly string[] {
  return Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, String(value)]));
}
