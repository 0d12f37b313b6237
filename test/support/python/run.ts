/** Runs pytest on image/python, with its arguments: `./regent test python`. It needs neither root nor Docker. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { pythonDirectory } from '../../../src/host/image/image.ts';
import { provideEnvironment, provideTestEnvironment } from './environment.ts';

const args = process.argv.slice(2);
// pyproject.toml deselects the slow tests, so only another marker expression can select them.
const maySelectSlowTests = args.some((arg) => arg.startsWith('-m')) && !args.includes('not slow');
const otherPythons = { REGENT_TEST_OLD_PYTHON: '3.10', REGENT_TEST_PYTHON_3_14: '3.14', REGENT_TEST_PYTHON_3_15: '3.15' };

const python = await provideTestEnvironment();
const others: Record<string, string> = {};
for (const [variable, version] of maySelectSlowTests ? Object.entries(otherPythons) : [])
  others[variable] = await provideEnvironment(version, [join(pythonDirectory, `tests/checkpoint/requirements-${version}.txt`)]);
// The environments are installed without bytecode. If none is written, every worker and kernel compiles all of its imports.
const env = { ...others, ...process.env, PYTHONDONTWRITEBYTECODE: undefined };
const { status } = spawnSync(python, ['-m', 'pytest', ...args], { cwd: pythonDirectory, env, stdio: 'inherit' });
process.exitCode = status ?? 1;
