/** The needs that come from Debian's package source. */
import { existsSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { MachineError } from '../../domain/errors.ts';
import { findProgram } from '../checks/host.ts';
import type { Installer } from './installer.ts';
import type { Programs } from './needs.ts';

export function missingPackages(programs: Programs): readonly string[] {
  const missing = Object.entries(programs).filter(([name]) => (isAbsolute(name) ? !existsSync(name) : findProgram(name) === undefined));
  // Since Debian 13, Docker's client has its own package. install-packages.sh falls back to the engine's.
  return [...new Set(missing.map(([program, name]) => (program === 'docker' ? 'docker-cli' : name)))].toSorted();
}

/** Returns the missing packages among those that build a Debian root file system. */
export function missingBuildTools(): readonly string[] {
  // Ubuntu's apt does not trust Debian's archive. mmdebstrap uses this keyring instead, but only if gpg is installed.
  const lacksKeys = !existsSync('/usr/share/keyrings/debian-archive-keyring.gpg') && findProgram('apt-get') !== undefined;
  const tools = missingPackages({ mmdebstrap: 'mmdebstrap', mount: 'mount', unshare: 'util-linux' });
  return lacksKeys ? ['debian-archive-keyring', 'gpg', ...tools] : tools;
}

/** @throws {MachineError} without apt or without root */
export function requireInstallable(packages: readonly string[]): void {
  if (packages.length === 0) return;
  const names = packages.join(' ');
  if (findProgram('apt-get') === undefined)
    throw new MachineError(`this machine has no apt-get; missing: ${names}`, {
      next: 'Install these by hand, then repeat the command. Or use Docker Compose: see docs/operations/installation.md#docker-compose.',
    });
  if (process.getuid?.() !== 0)
    throw new MachineError(`Debian packages are missing and only root can install them: ${names}`, {
      next: `As root: apt-get install ${names}`,
    });
}

export async function installPackages(installer: Installer, packages: readonly string[]): Promise<void> {
  if (packages.length === 0) return;
  const what = packages.join(' ');
  const command = [join(import.meta.dirname, 'install-packages.sh'), ...packages];
  await installer.step(`Debian packages ${what}`, () =>
    installer.download({ source: "Debian's package source (apt-get)", logName: 'apt', what, command }),
  );
}

export function createPython(installer: Installer): Promise<void> {
  return installer.download({
    source: 'python3-venv',
    logName: 'python',
    what: 'Python with pip',
    command: [join(import.meta.dirname, 'create-python.sh')],
  });
}
