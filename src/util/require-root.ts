import { MachineError } from '../domain/errors.ts';

/** @throws {MachineError} unless the process runs as root */
export function requireRoot(): void {
  if (process.getuid?.() !== 0)
    throw new MachineError('permission denied: this command needs root', {
      next: 'Run it as root, for example with sudo. For a cluster on other servers, pass --config FILE.',
    });
}
