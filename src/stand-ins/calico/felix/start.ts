/**
 * Entry point of `calico-felix`, which runs once per agent in the agent's network namespace. It keeps routes, ruleset and interfaces in
 * sync with the datastore, and leaves them in place when it exits or is killed. The exit status is 0 after SIGTERM or SIGINT, 129 to
 * request a restart with a new configuration, and 1 on any error.
 */
import { restartIfCompiled } from '../../../util/compile-cache.ts';
import { runFelix } from './main.ts';

try {
  restartIfCompiled();
  runFelix();
} catch (error) {
  process.stderr.write(`calico-felix: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
}
