/** Checks of this host that do not depend on the mode. A check returns its result, or throws a `MachineError` that names the fix. */
import { constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { MachineError } from '../../domain/errors.ts';
import { existingParent, freeMibAt, canAccess } from '../../util/files.ts';
import { listenError } from '../../util/ports.ts';
import { error, ok, warning, type Result } from './result.ts';

/** The folder need not exist. */
export function checkDisk(folder: string, neededMib: number): Result {
  const freeMib = freeMibAt(existingParent(folder));
  if (freeMib < neededMib)
    throw new MachineError(`${freeMib} MiB are free at ${folder}, ${neededMib} MiB are needed`, { next: 'Free some space there.' });
  return ok(`${freeMib} MiB free at ${folder}`);
}

/** @throws {MachineError} if the port is in use or the address is unavailable */
export async function checkPortFree(address: string, port: number, flag = 'listen'): Promise<void> {
  const cause = await listenError(address, port);
  if (cause === null) return;
  const what =
    cause.code === 'EADDRINUSE'
      ? 'is in use'
      : cause.code === 'EADDRNOTAVAIL'
        ? 'is not an address of this machine'
        : `is unavailable: ${cause.message}`;
  throw new MachineError(`--${flag}: ${address}:${port} ${what}`, {
    cause,
    next: `Choose another --${flag} ADDRESS:PORT${cause.code === 'EADDRINUSE' ? ', or stop the program that listens there' : ''}.`,
  });
}

/** @param packages Debian packages by program */
export function checkPrograms(packages: Readonly<Record<string, string>>): Result {
  const missing = missingPrograms(Object.keys(packages));
  if (missing.length === 0) return ok('installed');
  const names = [...new Set(missing.map((program) => packages[program]))].join(' ');
  const message = `missing: ${missing.join(', ')}`;
  return findProgram('apt-get') === undefined
    ? error(message, `Install your distribution's equivalents of these Debian packages: ${names}`)
    : warning(message, `Regent installs them when it starts as root. Or run: apt-get install ${names}`);
}

export const missingPrograms = (programs: readonly string[]): readonly string[] =>
  programs.filter((name) => findProgram(name) === undefined);

export function findProgram(program: string): string | undefined {
  return `${process.env['PATH'] ?? ''}${delimiter}/usr/sbin${delimiter}/sbin`
    .split(delimiter)
    .map((folder) => join(folder, program))
    .find((path) => canAccess(path, constants.X_OK));
}
