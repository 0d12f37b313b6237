/** Programs that a daemon or a gateway has started on a mount that hangs. SIGKILL ends them only when the mount answers. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../../util/attempt.ts';
import { tryRead } from '../../../util/files.ts';
import { pathPrograms } from '../../../util/user-paths.ts';
import { clusterPids, hierarchies } from './cgroups.ts';

const programs: readonly string[] = ['restic', 'ssh', ...pathPrograms];

/** Moves them out of the cluster's cgroups, so that it can be removed. Call it after SIGKILL: they then never execute any more code. */
export function abandonHungPrograms(name: string): void {
  for (const pid of clusterPids(name).filter((each) => programs.includes(tryRead(`/proc/${each}/comm`)?.trim() ?? '')))
    for (const { path } of hierarchies()) attempt(() => writeFileSync(join(path, 'cgroup.procs'), String(pid)));
}
