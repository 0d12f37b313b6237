import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { MachineError } from '../../domain/errors.ts';

/** Running a local cluster, or only building the node image. */
export type Purpose = 'cluster' | 'image';

/** Returns what this process lacks, such as "root" or "the capability CAP_SYS_ADMIN"; `null` if it lacks nothing. */
export function missingPrivilege(purpose: Purpose = 'cluster'): string | null {
  if (process.platform !== 'linux') return 'Linux';
  const script = join(import.meta.dirname, 'missing-privilege.sh');
  return execFileSync(script, [purpose], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim() || null;
}

/**
 * The launcher prints the same advice if it has yet to install Node.
 * @throws {MachineError} naming the missing privilege, and the commands that work without it
 */
export function requirePrivileges(command: string, purpose: Purpose = 'cluster'): void {
  const missing = missingPrivilege(purpose);
  if (missing === null) return;
  const fix = missing === 'root' ? 'Run it with sudo.' : 'Run it on an x86-64 host, or in a container with the options of compose.yaml.';
  throw new MachineError(`"regent ${command}" needs ${missing}`, {
    next: `${fix} The commands \`demo\` and, in a checkout, \`test\` work here.`,
  });
}
