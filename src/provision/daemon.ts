import { lowMemoryFlags, regentProgram, type Program, type Runtime } from './program.ts';

/** The daemon polls constantly, so V8's mid-tier compiler saves enough CPU time to justify its few megabytes. */
const nodeFlags = [...lowMemoryFlags.filter((flag) => flag !== '--no-maglev'), '--max-old-space-size=256'];

export function daemonProgram(runtime: Runtime, configFile: string): Program {
  return regentProgram(runtime, 'src/cli/main.ts', ['run', '--config', configFile], nodeFlags);
}
