/** `npm run pycheck`: ruff and pyright on image/python alone. `./regent test scripts` includes both. */
import { pythonDirectory } from '../../../src/host/image/image.ts';
import { pyright, ruff } from '../../scripts/linters.ts';

for (const { exitCode, stdout, stderr } of await Promise.all([ruff([pythonDirectory]), pyright([])])) {
  process.stdout.write(stdout + stderr);
  if (exitCode !== 0) process.exitCode = 1;
}
