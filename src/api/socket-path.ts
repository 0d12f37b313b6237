import { homedir } from 'node:os';
import { join } from 'node:path';

/**
 * Where a daemon without the `socket` setting listens, and where `--name` looks for it. It does not depend on `XDG_RUNTIME_DIR`, which
 * differs between a service and a login of the same user.
 */
export function defaultSocketPath(name: string): string {
  return join(process.getuid?.() === 0 ? '/run/regent-api' : join(homedir(), '.local/state/regent'), `${name}.sock`);
}
