/** Resolves the user's Python requirements to pinned versions, and explains pip's failures. */
import { readFileSync } from 'node:fs';
import { mkdir, mkdtempDisposable, rename, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { MachineError, UsageError, type RegentError } from '../../domain/errors.ts';
import { tryCommand, type CommandResult } from '../../util/process.ts';
import { imageSources, pythonLocks, type NotebookPackages } from './image.ts';
import { constraintsOf } from './requirements-file.ts';
import { cacheWheels, pythonOf } from './wheels.ts';

/**
 * Writes a lock file to `target` for the packages that the user's requirements add to the base.
 *
 * @throws {UsageError} if a requirement cannot be satisfied
 * @throws {MachineError} if no package index is reachable
 */
export async function resolvePackages(cache: string, { kind, requirements }: NotebookPackages, target: string): Promise<void> {
  const python = pythonOf(cache);
  await mkdir(join(cache, 'tmp'), { recursive: true });
  await using scratch = await mkdtempDisposable(join(cache, 'tmp/packages-'));
  const folder = scratch.path;
  const [baseLock, requirementsFile, constraints] = [
    join(folder, 'known.txt'),
    join(folder, 'requirements.txt'),
    join(folder, 'constraints.txt'),
  ];
  const wheels = join(folder, 'wheels');
  const locked = join(wheels, basename(target));
  await writeFile(
    baseLock,
    pythonLocks(kind)
      .map((file) => readFileSync(file, 'utf8'))
      .join(''),
  );
  await writeFile(requirementsFile, requirements);
  await writeFile(constraints, constraintsOf(requirements));
  await mkdir(wheels);
  const args = [baseLock, '-r', requirementsFile, '-c', constraints];
  const { exitCode, stdout, stderr } = await run(join(imageSources, 'resolve.sh'), args, { PYTHON: python, KEEP_WHEELS: wheels });
  if (exitCode !== 0) {
    const missing = missingRequirement(stderr);
    const isPublished = missing !== null && (await run(python, ['-I', '-m', 'pip', 'index', 'versions', nameOf(missing)])).exitCode === 0;
    throw explainPipFailure(stderr || `exit status ${exitCode}`, isPublished, kind);
  }
  await writeFile(locked, stdout);
  // The lock file does not record where a wheel came from, so the wheels cannot be downloaded from it later.
  await cacheWheels(cache, wheels, locked);
  await mkdir(dirname(target), { recursive: true });
  await writeFile(join(folder, 'locked.txt'), stdout);
  await rename(join(folder, 'locked.txt'), target);
}

/** The requirement for which pip found nothing. */
const missingRequirement = (output: string): string | null =>
  /No matching distribution found for (.+?)(?: \(from .*)?$/m.exec(output)?.[1] ?? null;

const nameOf = (requirement: string): string => /^[\w.-]+/.exec(requirement)?.[0] ?? requirement;

/**
 * @param output pip's standard error
 * @param isPublished whether the index lists the missing package at all, for example only as a source distribution
 */
export function explainPipFailure(output: string, isPublished: boolean, kind: NotebookPackages['kind']): RegentError {
  if (/after connection broken by|Temporary failure in name resolution|connection error/i.test(output))
    return new MachineError('cannot reach a Python package index to download the requirements', {
      next: 'Check the network and the pip configuration, then repeat the command.',
    });
  const missing = missingRequirement(output);
  const versions = /\(from versions: (.+)\)/.exec(output)?.[1] ?? 'none';
  if (missing !== null && versions !== 'none')
    return new UsageError(`--requirements: ${missing}: there is no such version for Python 3.13 on x86-64; available: ${versions}`, {
      next: 'Choose one of those.',
    });
  if (missing !== null && isPublished)
    return new UsageError(
      `--requirements: ${missing}: it is published without a wheel for Python 3.13 on x86-64, and source builds are not supported`,
      {
        next: 'Choose another version or another package, or install it manually in a Jupyter terminal.',
      },
    );
  if (missing !== null)
    return new UsageError(`--requirements: ${missing}: package not found in the index`, { next: 'Check the spelling.' });
  const conflict = /Cannot install (.+?) because these package versions have conflicting dependencies/.exec(output)?.[1];
  if (conflict !== undefined)
    return new UsageError(`--requirements: ${conflict}: these conflict with each other or with the versions in the image`, {
      next:
        kind === 'full'
          ? 'Choose other versions; with --notebook minimal the image has no numpy, pandas and matplotlib of its own.'
          : 'Choose other versions.',
    });
  if (/DO NOT MATCH THE HASHES/.test(output))
    return new UsageError(`--requirements: ${/^ +(\S+) from /m.exec(output)?.[1] ?? 'a package'}: the wheel does not match its --hash`, {
      next: 'Add the hash of the wheel for Python 3.13 on x86-64 Linux, if you trust it.',
    });
  const unhashed = /--require-hashes mode.*\n +([\w.-]+)/.exec(output)?.[1];
  if (unhashed !== undefined)
    return new UsageError(`--requirements: ${unhashed}: not pinned with == and --hash`, {
      next: 'If one requirement has a hash, pip needs one for every requirement and dependency.',
    });
  const lines = output.trim().split('\n');
  const reason = lines.findLast((line) => line.startsWith('ERROR: ')) ?? lines.at(-1) ?? '';
  // pip names the line of a temporary copy, which the user never sees.
  return new UsageError(`--requirements: pip rejected the file: ${reason.replace(/^ERROR: | \(from line \d+ of .*/g, '')}`, {
    next: 'Write one package per line, as for `pip install -r`.',
  });
}

function run(program: string, args: readonly string[], environment: Readonly<Record<string, string>> = {}): Promise<CommandResult> {
  return tryCommand(program, args, { env: { ...process.env, ...environment }, timeoutMs: Infinity });
}
