import { regentProgram, type Program, type Runtime } from './program.ts';

/**
 * These flags save memory. The daemon's objects are either short-lived or permanent, so a small young generation is enough. Each V8
 * worker thread and the Maglev compiler keep several MB, and neither makes the daemon faster.
 */
const nodeFlags = ['--max-semi-space-size=1', '--max-old-space-size=256', '--v8-pool-size=1', '--no-maglev'];

export function daemonProgram(runtime: Runtime, configFile: string): Program {
  return regentProgram(runtime, 'src/cli/main.ts', ['run', '--config', configFile], nodeFlags);
}
