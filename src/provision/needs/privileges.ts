import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

/** Running a local cluster, or only building the node image. */
export type Purpose = 'cluster' | 'image';

/** Returns what this process lacks, such as "root" or "the capability CAP_SYS_ADMIN"; `null` if it lacks nothing. */
export function missingPrivilege(purpose: Purpose = 'cluster'): string | null {
  if (process.platform !== 'linux') return 'Linux';
  const script = join(import.meta.dirname, 'missing-privilege.sh');
  return execFileSync(script, [purpose], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim() || null;
}
