/** Virtual environments for the Python tests. Each is installed into the cache on first use, from lock files with hashes. */
import { hash } from 'node:crypto';
import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { baseLocks, cacheDirectory, imageSources, pythonDirectory } from '../../../src/host/image/image.ts';
import { fetchWheels, pythonOf } from '../../../src/host/image/wheels.ts';
import { withLock } from '../../../src/util/lock.ts';
import { command, tryCommand } from '../../../src/util/process.ts';

const slow = { timeoutMs: 900_000 };
const fixtures = join(cacheDirectory(), 'fixtures');

/** Returns the Python of an environment with the image's packages, the test tools, and image/python as an editable install. */
export function provideTestEnvironment(): Promise<string> {
  const groups = [baseLocks('full'), [join(pythonDirectory, 'tests/requirements.txt')]];
  const digest = digestOf([...groups.flat(), join(pythonDirectory, 'pyproject.toml')], pythonDirectory);
  return provideFolder(`venv-3.13-${digest}`, 'bin/python', async (folder) => {
    // The image's build downloads the same wheels, so they are fetched only once.
    const downloads = Promise.all(groups.map((locks) => fetchWheels(cacheDirectory(), locks)));
    const [python, wheels] = await Promise.all([createEnvironment('3.13', folder), downloads]);
    const sources = ['--no-index', ...wheels.map((each) => `--find-links=${each}`)];
    await pipInstall(python, wheels[0] ?? '', [...sources, 'uv']);
    const uv = (...args: string[]): Promise<string> =>
      command(join(folder, 'bin/uv'), ['pip', 'install', '--no-config', '--no-cache', '--no-deps', '--python', python, ...args], slow);
    await uv(...sources, '--require-hashes', ...groups.flat().flatMap((lock) => ['-r', lock]));
    await uv('--no-index', '--no-build-isolation', '--editable', pythonDirectory);
  });
}

/** Returns the Python of an environment with pip and the packages of `locks`. */
export function provideEnvironment(version: string, locks: readonly string[]): Promise<string> {
  return provideFolder(`venv-${version}-${digestOf(locks)}`, 'bin/python', async (folder) => {
    const installer = join(imageSources, 'installer.txt');
    const args = ['--require-hashes', '--only-binary=:all:', ...[installer, ...locks].flatMap((lock) => ['-r', lock])];
    await pipInstall(await createEnvironment(version, folder), await fetchWheels(cacheDirectory(), [installer]), args);
  });
}

/** Returns the Python of an environment with packages from conda-forge and those of `locks`. Needs micromamba. */
export function provideCondaEnvironment(packages: readonly string[], locks: readonly string[]): Promise<string> {
  return provideFolder(`conda-${digestOf(locks, packages.join())}`, 'bin/python', async (folder) => {
    await createWithMicromamba(folder, packages);
    const args = ['--require-hashes', '--only-binary=:all:', ...locks.flatMap((lock) => ['-r', lock])];
    await pipInstall(join(folder, 'bin/python'), await fetchWheels(cacheDirectory(), [join(imageSources, 'installer.txt')]), args);
  });
}

function createWithMicromamba(folder: string, packages: readonly string[]): Promise<string> {
  const options = ['--yes', '--quiet', '--root-prefix', join(fixtures, 'micromamba'), '--prefix', folder];
  return command('micromamba', ['create', ...options, '--override-channels', '--channel=conda-forge', ...packages], slow);
}

const digestOf = (files: readonly string[], extra = ''): string =>
  hash('sha256', extra + files.map((file) => readFileSync(file, 'utf8')).join()).slice(0, 12);

/** Creates an empty environment, and returns its Python. */
async function createEnvironment(version: string, folder: string): Promise<string> {
  await command(await findInterpreter(version), ['-I', '-m', 'venv', '--without-pip', folder], slow);
  return join(folder, 'bin/python');
}

/** Runs `pip install` straight from pip's wheel in the folder `wheels`. */
function pipInstall(python: string, wheels: string, args: readonly string[]): Promise<string> {
  const [pip = ''] = globSync(join(wheels, 'pip-*.whl'));
  return command(python, ['-I', join(pip, 'pip'), 'install', '--quiet', '--no-deps', '--no-compile', ...args], slow);
}

/** Takes the interpreter on the PATH, or else installs one with micromamba if the machine has it, or else with uv. */
async function findInterpreter(version: string): Promise<string> {
  const runs = async (program: string): Promise<boolean> => (await tryCommand('env', [program, '--version'])).exitCode === 0;
  if (await runs(`python${version}`)) return `python${version}`;
  return provideFolder(`python-${version}`, `bin/python${version}`, async (folder) => {
    if (await runs('micromamba')) {
      await createWithMicromamba(folder, [`python=${version}`]);
      return;
    }
    const uv = ['--quiet', '--require-hashes', '--target', join(folder, 'uv'), '-r', join(imageSources, 'requirements-uv.txt')];
    await command(pythonOf(cacheDirectory()), ['-I', '-m', 'pip', 'install', ...uv], slow);
    const variables = [`UV_PYTHON_INSTALL_DIR=${folder}`, `UV_PYTHON_BIN_DIR=${join(folder, 'bin')}`];
    await command('env', [...variables, join(folder, 'uv/bin/uv'), 'python', 'install', version], slow);
  });
}

/** Fills a folder once, and returns the path of `program` in it. Environments cannot be renamed, so a stamp marks them as complete. */
export async function provideFolder(name: string, program: string, fill: (folder: string) => Promise<void>): Promise<string> {
  const folder = join(fixtures, name);
  const stamp = join(folder, 'complete');
  const fillOnce = async (): Promise<void> => {
    if (existsSync(stamp)) return;
    process.stderr.write(`regent: installing ${folder} …\n`);
    rmSync(folder, { recursive: true, force: true });
    await fill(folder);
    writeFileSync(stamp, '');
  };
  await withLock(name, slow.timeoutMs, fillOnce, join(fixtures, 'locks'));
  return join(folder, program);
}
