import { lowMemoryFlags, regentProgram, type Program, type Runtime } from './program.ts';

/** The daemon's polls allocate steadily, so a larger young generation saves CPU time. The later of two equal flags applies. */
const nodeFlags = [...lowMemoryFlags, '--max-semi-space-size=2', '--max-old-space-size=256'];

export function daemonProgram(runtime: Runtime, configFile: string): Program {
  return regentProgram(runtime, 'src/cli/main.ts', ['run', '--config', configFile], nodeFlags);
}
