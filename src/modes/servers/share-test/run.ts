/** Tests a shared file system from all hosts. */
import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { shareTestPrefix } from '../../../adapters/backup/restore-share.ts';
import { MachineError } from '../../../domain/errors.ts';
import type { Problem } from '../../../host/checks/result.ts';
import { cureFor } from './cures.ts';
import { Probe, Violation, type ShareHost } from './probe.ts';
import { properties, type Property } from './properties.ts';

export interface ShareProblem extends Problem {
  readonly property: Property['id'] | 'unfinished';
}

const shareTestMs = 28_000;

/**
 * Returns the properties that the share lacks. It writes only to a temporary folder in the share.
 * @param hosts at least two
 */
export async function testShare(hosts: readonly ShareHost[], share: string, timeoutMs = shareTestMs): Promise<readonly ShareProblem[]> {
  const deadline = AbortSignal.timeout(timeoutMs);
  setMaxListeners(hosts.length, deadline);
  using running = new DisposableStack();
  const probes = hosts.map((host, position) => running.use(new Probe(host, String(position), deadline)));
  const trial = { share, name: `${shareTestPrefix}${randomUUID()}`, probes };
  const problems: ShareProblem[] = [];
  for (const { id, failure, isEssential = false, check } of properties) {
    try {
      await check(trial);
    } catch (error) {
      if (!(error instanceof MachineError)) throw error;
      if (!(error instanceof Violation))
        return [...problems, { property: 'unfinished', message: `the test did not finish (${error.message})`, fix: error.next ?? '' }];
      const types = error.probes.map(({ type }) => type);
      const rest = isEssential ? ' The rest of the test can run only after that.' : '';
      problems.push({ property: id, message: `${failure} (${error.message})`, fix: cureFor(id, types) + rest });
      if (isEssential) break;
    }
  }
  // After a failed essential check, the folder is still there.
  await probes[0]?.call('remove').catch(() => undefined);
  return problems;
}
