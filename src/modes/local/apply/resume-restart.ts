import { globSync } from 'node:fs';
import { join } from 'node:path';
import { RegentError } from '../../../domain/errors.ts';
import { planSettings } from '../../../domain/changes/local-plan.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import { nodeOf } from '../../../host/versions/contents.ts';
import { pathsOf } from '../../../host/versions/paths-0.8.0.ts';
import { command } from '../../../util/process.ts';
import { requireSameVersion, runningVersion } from '../versions/running.ts';
import { versions } from '../versions/store.ts';
import { withLock } from '../../../util/lock.ts';
import type { Output } from '../../../util/output.ts';
import { upgradeLock } from '../upgrade/record.ts';
import { readRestartRecord } from './restart-record.ts';
import { readConfig } from '../access/cluster-files.ts';

/** The holder of the lock may be waiting for users' work, and has its own deadlines for all else. */
const lockWaitMs = Infinity;

/**
 * Waits for the change in progress, if there is one, and finishes it if its command was interrupted.
 * @throws {RegentError} `REGENT_ROLLED_BACK`
 */
export async function resumeRestart(name: string, output: Output): Promise<void> {
  const awaited = readRestartRecord(name);
  if (awaited === null) return;
  if (!output.quiet) output.err(`regent: waiting for the change of ${Object.keys(awaited.to).join(', ')}\n`);
  // Only the cluster's own version can write its services' scripts.
  const own = versions.link(name);
  if ((runningVersion(name) ?? commandVersion()) !== commandVersion()) {
    const [entry = ''] = globSync(pathsOf('src/bin/finish-change.ts'), { cwd: own });
    await command(nodeOf(own), [join(own, entry), name], { timeoutMs: lockWaitMs });
  }
  await withLock(upgradeLock(name), lockWaitMs, async () => {
    const record = readRestartRecord(name);
    if (record === null) return;
    requireSameVersion(name);
    const [{ runChange }, { restartSteps }] = await Promise.all([import('../change/run.ts'), import('./restart.ts')]);
    const plan = planSettings(
      { ...record, changesLive: record.live !== undefined, replacesContainers: record.rollout !== undefined },
      record,
    );
    await runChange(plan, { prepare: () => undefined, ...restartSteps(name, () => record, output) });
  });
  const config = readConfig(name);
  if (Object.entries(awaited.to).some(([flag, value]) => value !== (config?.[flag] ?? null)))
    throw new RegentError('REGENT_ROLLED_BACK', 'the change that was in progress was rolled back', {
      next: 'Its command has printed the reason, or else `./regent logs upkeep` does.',
    });
}
