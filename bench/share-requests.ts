/** Counts the requests of a GlusterFS client. The count predicts the time of file work, and does not depend on the machine's speed. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { volume } from '../src/storage/bricks.ts';

/** Returns the number of requests that the client behind a mount has sent to the three bricks. */
export function requestsSent(mount: string): number {
  return [0, 1, 2]
    .map((brick) => readFileSync(join(mount, `.meta/graphs/active/${volume}-client-${brick}/private`), 'utf8'))
    .reduce((sum, state) => sum + Number(/^msgs_sent = (\d+)/m.exec(state)?.[1]), 0);
}
