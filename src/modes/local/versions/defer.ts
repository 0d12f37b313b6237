import { RegentError } from '../../../domain/errors.ts';
import { hint } from '../../../domain/hint.ts';
import { isFile } from '../settings/saved-settings.ts';
import { readUpgradeRecord } from '../upgrade/record.ts';
import { launcherOf } from '../../../host/versions/contents.ts';
import { requireSameVersion, runningVersion } from './running.ts';
import { commandVersion } from '../../../host/versions/manifest.ts';
import { versions } from './store.ts';
import type { Output } from '../../../util/output.ts';
import { requireNoRestart } from '../apply/restart-record.ts';

/** Only the running version knows the flags and files that its services need, so its `up` replaces this process. */
export function deferToRunningVersion(name: string, config: unknown, output: Output): void {
  const running = runningVersion(name);
  if (running === null) return;
  if (readUpgradeRecord(name) !== null)
    throw new RegentError('REGENT_BUSY', `an upgrade of the cluster ${name} has not finished`, {
      next: `Run ${hint('upgrade', name)} to resume it, or ${hint('down', name)} to stop the cluster.`,
    });
  requireNoRestart(name);
  if (running === commandVersion()) return;
  // This process has consumed a configuration that came from a pipe.
  if (typeof config === 'string' && !isFile(config)) requireSameVersion(name);
  output.err(`regent: the running cluster keeps Regent ${running}; to switch to ${commandVersion()}, run ${hint('upgrade', name)}\n`);
  const launcher = launcherOf(versions.path(running));
  process.execve?.(launcher, [launcher, ...process.argv.slice(2)], process.env);
}
