/** Python packages that cannot work in a cluster. The image disables their extensions, so a cluster that already has one keeps working. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../domain/errors.ts';
import { nodeImage, pythonDirectory, type NotebookPackages } from './image.ts';

interface Feature {
  /** Normalized names. */
  readonly packages: readonly string[];
  readonly reason: string;
}

/** The containers read the same list. */
const listFile = join(pythonDirectory, 'src/regent_jupyter/packages/unsupported.json');

/** @param text requirements, or their lock file */
function unsupportedIn(text: string): readonly Feature[] {
  const names = new Set(text.match(/^[\w.-]+/gm)?.map((name) => name.toLowerCase().replaceAll(/[-_.]+/g, '-')));
  return (JSON.parse(readFileSync(listFile, 'utf8')) as readonly Feature[])
    .map(({ packages, reason }) => ({ packages: packages.filter((name) => names.has(name)), reason }))
    .filter(({ packages }) => packages.length > 0);
}

/** The resolved packages, with their dependencies; `undefined` if this cache has not resolved them. */
function readLock(cache: string, packages: NotebookPackages): string | undefined {
  const { addedLock } = nodeImage(cache, packages);
  return existsSync(addedLock) ? readFileSync(addedLock, 'utf8') : undefined;
}

/**
 * Refuses the unsupported packages that `packages.previous` did not have.
 *
 * @param lock the lock file of `packages`, which must exist
 * @throws {UsageError}
 */
export async function refuseUnsupported(cache: string, packages: NotebookPackages, lock: string): Promise<void> {
  const { requirements, previous = '' } = packages;
  if (requirements.trim() === '' || requirements === previous) return;
  const found = unsupportedIn(readFileSync(lock, 'utf8'));
  if (found.length === 0) return;
  const tolerated = unsupportedIn(await resolvedOrListed(cache, { ...packages, requirements: previous }));
  const added = found.find(({ reason }) => !tolerated.some((feature) => feature.reason === reason));
  if (added === undefined) return;
  const [listed] = unsupportedIn(requirements).find(({ reason }) => reason === added.reason)?.packages ?? [];
  const subject = listed ?? `${added.packages[0]}, which one of the listed packages requires,`;
  throw new UsageError(`--requirements: ${subject} cannot work in a cluster: ${added.reason}`, {
    next: `Remove ${listed ?? 'that package'} from the file.`,
  });
}

/** A new base has no lock file yet for a cluster's earlier requirements, and they may no longer resolve. */
async function resolvedOrListed(cache: string, packages: NotebookPackages): Promise<string> {
  if (packages.requirements.trim() !== '' && readLock(cache, packages) === undefined) {
    const { resolvePackages } = await import('./packages.ts');
    await resolvePackages(cache, packages, nodeImage(cache, packages).addedLock).catch((error: unknown) => {
      if (!(error instanceof UsageError)) throw error;
    });
  }
  return readLock(cache, packages) ?? packages.requirements;
}

/** Warns of the unsupported packages that the cluster already has. It finds dependencies only if this cache has resolved them. */
export function warnOfUnsupported(cache: string, packages: NotebookPackages, warn: (message: string) => void): void {
  const { requirements, previous = '' } = packages;
  if (requirements.trim() === '' || previous.trim() === '') return;
  const [current, earlier] = [requirements, previous].map((text) =>
    unsupportedIn(readLock(cache, { ...packages, requirements: text }) ?? text),
  );
  for (const { packages: names, reason } of current ?? []) {
    if (earlier?.some((feature) => feature.reason === reason))
      warn(`${names[0]} is disabled, because it cannot work in a cluster: ${reason}. Remove it from the requirements`);
  }
}
