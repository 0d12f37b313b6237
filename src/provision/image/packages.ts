/** The user's own Python packages: which versions the image gets, or why it cannot have them. */
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { MachineError, UsageError, type RegentError } from '../../domain/errors.ts';
import { tryCommand, type CommandResult } from '../../util/process.ts';
import { imageSources, pythonLocks, type NotebookPackages } from './image.ts';
import { constraintsOf } from './requirements-file.ts';
import { keepWheels, pythonOf } from './wheels.ts';

/**
 * Writes the versions and hashes that a user's list stands for, beside what the image has anyway.
 *
 * @throws {UsageError} with the reason, where one of them cannot be in the image
 * @throws {MachineError} where no index of packages is reached
 */
export async function resolvePackages(cache: string, { kind, requirements }: NotebookPackages, target: string): Promise<void> {
  const python = pythonOf(cache);
  await mkdir(join(cache, 'tmp'), { recursive: true });
  const folder = await mkdtemp(join(cache, 'tmp/packages-'));
  try {
    const [known, wanted, constraints] = [join(folder, 'known.txt'), join(folder, 'requirements.txt'), join(folder, 'constraints.txt')];
    const wheels = join(folder, 'wheels');
    const locked = join(wheels, basename(target));
    await writeFile(
      known,
      pythonLocks(kind)
        .map((file) => readFileSync(file, 'utf8'))
        .join(''),
    );
    await writeFile(wanted, requirements);
    await writeFile(constraints, constraintsOf(requirements));
    await mkdir(wheels);
    const args = [known, '-r', wanted, '-c', constraints];
    const { exitCode, stdout, stderr } = await run(join(imageSources, 'resolve.sh'), args, { PYTHON: python, KEEP_WHEELS: wheels });
    if (exitCode !== 0) {
      const missing = missingIn(stderr);
      const isThere = missing !== null && (await run(python, ['-I', '-m', 'pip', 'index', 'versions', nameOf(missing)])).exitCode === 0;
      throw whyNot(stderr || `exit status ${exitCode}`, isThere, kind);
    }
    await writeFile(locked, stdout);
    // The lock does not say which index or folder a wheel came from, so they cannot be fetched by it later.
    await keepWheels(cache, wheels, locked);
    await mkdir(dirname(target), { recursive: true });
    await writeFile(join(folder, 'locked.txt'), stdout);
    await rename(join(folder, 'locked.txt'), target);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** The requirement for which pip found nothing. */
const missingIn = (said: string): string | null => /No matching distribution found for (.+?)(?: \(from .*)?$/m.exec(said)?.[1] ?? null;

const nameOf = (requirement: string): string => /^[\w.-]+/.exec(requirement)?.[0] ?? requirement;

/**
 * @param said what pip wrote
 * @param isThere whether the index has the package that was not found, in whatever form
 */
export function whyNot(said: string, isThere: boolean, kind: NotebookPackages['kind']): RegentError {
  if (/after connection broken by|Temporary failure in name resolution|connection error/i.test(said))
    return new MachineError('cannot reach a Python package index to download the requirements', {
      next: 'Check the network and the pip configuration, then repeat the command.',
    });
  const missing = missingIn(said);
  const versions = /\(from versions: (.+)\)/.exec(said)?.[1] ?? 'none';
  if (missing !== null && versions !== 'none')
    return new UsageError(`--requirements: ${missing}: there is no such version for Python 3.13 on x86-64; available: ${versions}`, {
      next: 'Choose one of those.',
    });
  if (missing !== null && isThere)
    return new UsageError(
      `--requirements: ${missing}: it is published without a wheel for Python 3.13 on x86-64, and source builds are not supported`,
      {
        next: 'Choose another version or another package, or install it manually in a Jupyter terminal.',
      },
    );
  if (missing !== null)
    return new UsageError(`--requirements: ${missing}: package not found in the index`, { next: 'Check the spelling.' });
  const conflict = /Cannot install (.+?) because these package versions have conflicting dependencies/.exec(said)?.[1];
  if (conflict !== undefined)
    return new UsageError(`--requirements: ${conflict}: these conflict with each other or with the versions in the image`, {
      next:
        kind === 'full'
          ? 'Choose other versions; with --notebook minimal the image has no numpy, pandas and matplotlib of its own.'
          : 'Choose other versions.',
    });
  if (/DO NOT MATCH THE HASHES/.test(said))
    return new UsageError(`--requirements: ${/^ +(\S+) from /m.exec(said)?.[1] ?? 'a package'}: the wheel does not match its --hash`, {
      next: 'Add the hash of the wheel for Python 3.13 on x86-64 Linux, if you trust it.',
    });
  const unhashed = /--require-hashes mode.*\n +([\w.-]+)/.exec(said)?.[1];
  if (unhashed !== undefined)
    return new UsageError(`--requirements: ${unhashed}: not pinned with == and --hash`, {
      next: 'If one requirement has a hash, pip needs one for every requirement and dependency.',
    });
  const last = said.trim().split('\n').at(-1) ?? '';
  return new UsageError(`--requirements: pip rejected the file: ${last.replace(/^ERROR: /, '')}`, {
    next: 'Write one package per line, as for `pip install -r`.',
  });
}

function run(program: string, args: readonly string[], environment: Readonly<Record<string, string>> = {}): Promise<CommandResult> {
  return tryCommand(program, args, { env: { ...process.env, ...environment }, timeoutMs: Infinity });
}
