import { lowMemoryFlags, regentProgram, type Program, type Runtime } from './program.ts';

const nodeFlags = [...lowMemoryFlags, '--max-old-space-size=256'];

export function daemonProgram(runtime: Runtime, configFile: string): Program {
  return regentProgram(runtime, 'regent.ts', ['run', '--config', configFile], nodeFlags);
}
