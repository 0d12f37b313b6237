/** `histories.ts FIRST LAST`: runs the simulation with these seeds, and prints each result as the test reporter does. */
import { runHistory } from '../sim/history.ts';
import { marker, type Result } from './reporter.ts';

for (let seed = Number(process.argv[2]); seed <= Number(process.argv[3]); seed += 1) {
  const outcome = await runHistory({ seed }).then(
    ({ why }): Result['outcome'] => (why === null ? 'passed' : 'failed'),
    (): Result['outcome'] => 'crashed',
  );
  process.stdout.write(`${marker}${JSON.stringify({ test: `simulation seed ${seed}`, outcome } satisfies Result)}\n`);
}
