/** The `regent` command, and with `run` the daemon. */
import { main } from '../cli/command-line.ts';
import { leave } from '../cli/leave.ts';
import { bypassProxy } from '../util/program-environment.ts';

bypassProxy();
// A reader that closes the pipe early (`| head`) is not an error.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE') process.exit(0);
  process.stderr.write(`regent: cannot write to stdout: ${error.message}\n`);
  process.exit(1);
});
// If the reader of stderr has exited, continue: the exit status still reports the outcome.
process.stderr.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') process.exit(1);
});
await leave(await main(process.argv.slice(2)));
