/** main.ts NAME: waits for the outcome of the cluster's pending change, and saves it. */
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode } from '../../../api/errors.ts';
import { settlePendingChange } from './pending-change.ts';

try {
  while (!(await settlePendingChange(process.argv[2] ?? ''))) await delay(1_000);
} catch (error) {
  if (!hasCode(error, 'REGENT_NO_DAEMON')) throw error;
}
