/** `finish-change.ts NAME`: finishes the cluster's pending changes, and saves their outcome. */
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode } from '../api/errors.ts';
import { createOutput, describeError } from '../util/output.ts';
import { settlePendingChange } from '../modes/local/apply/pending-change.ts';
import { resumeRestart } from '../modes/local/apply/resume-restart.ts';

const [, , name = ''] = process.argv;
const output = createOutput({ json: false, quiet: true, redraw: false });
try {
  await resumeRestart(name, output);
  while (!(await settlePendingChange(name))) await delay(1_000);
} catch (error) {
  if (!hasCode(error, 'REGENT_NO_DAEMON')) output.err(describeError(error));
}
