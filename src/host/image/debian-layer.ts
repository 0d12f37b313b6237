/** The layer with the user's Debian packages. */
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { UsageError } from '../../domain/errors.ts';
import { imageSources } from './image.ts';
import { runDownload, inTemporaryFolder } from './steps.ts';

/**
 * @throws {UsageError} if Debian has no such package, or it cannot be installed
 * @throws {MachineError} if Debian's archive cannot be reached
 */
export async function buildDebianLayer(cache: string, base: string, names: readonly string[], target: string): Promise<void> {
  await inTemporaryFolder(cache, async (folder) => {
    const tar = join(folder, 'debian.tar');
    const script = join(imageSources, 'add-debian.sh');
    await runDownload("Debian's packages (trixie)", script, [base, tar, ...names], { folder, usesApt: true, explain: explainApt });
    await rename(tar, target);
  });
}

/** The error for a failure that a retry cannot fix; otherwise `null`. */
function explainApt(output: string): UsageError | null {
  const unknown = [...output.matchAll(/E: (?:Unable to locate package (\S+)|Package '(\S+)' has no installation candidate)/g)];
  if (unknown.length > 0)
    return new UsageError(`debian-packages: Debian 13 has no package "${unknown.map((match) => match[1] ?? match[2]).join('", "')}"`, {
      next: 'Check the spelling. For a virtual package, name one that provides it.',
    });
  const problem = /(The following packages have unmet dependencies|Errors were encountered while processing):\n( .*\n)+/.exec(output)?.[0];
  if (problem === undefined) return null;
  return new UsageError(`debian-packages: ${problem.trim().replace(/\s+/g, ' ')}`, { next: 'Leave out that package.' });
}
