/** Runs pytest on image/python, with its arguments: `./regent test python`. It needs neither root nor Docker. */
import { spawnSync } from 'node:child_process';
import { pythonDirectory } from '../../src/provision/image/image.ts';
import { provideTestEnvironment } from './environment.ts';

const python = await provideTestEnvironment();
const { status } = spawnSync(python, ['-m', 'pytest', ...process.argv.slice(2)], { cwd: pythonDirectory, stdio: 'inherit' });
process.exitCode = status ?? 1;
