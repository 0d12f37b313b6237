/** Entry point of the `calico` CNI plugin. */
import { runPlugin } from './plugin.ts';
import { runProgram } from './program.ts';

runProgram(runPlugin);
