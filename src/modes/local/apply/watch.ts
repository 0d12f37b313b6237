/** Lets the upkeep service finish a change whose `apply` was interrupted. */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { binPath } from '../../../host/program.ts';
import { installationRoot } from '../../../util/installation.ts';
import { clusterPaths } from '../description.ts';
import { restartRecordFile } from './restart-record.ts';

const checkEveryMs = 5_000;

/** In the run folder: `down` and a reboot discard it, as they discard the rollout. */
export const pendingChangeFile = (name: string): string => join(clusterPaths(name).run, 'pending-change.json');

/** A child process does the work, so that its modules do not stay in memory. */
export function watchPendingChange(name: string): void {
  const later = (): unknown => setTimeout(check, checkEveryMs);
  const check = (): unknown =>
    existsSync(pendingChangeFile(name)) || existsSync(restartRecordFile(name))
      ? spawn(process.execPath, [binPath(installationRoot, 'finish-change.ts'), name], { stdio: 'inherit' })
          .on('error', () => undefined)
          .on('close', later)
      : later();
  later();
}
