/** `npm run demo`: `regent demo` without the launcher, and therefore on any system. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { installationRoot, pageBuildProblem, pageFolder } from '../src/util/installation.ts';
import { leave } from '../src/cli/leave.ts';

async function fail(message: string): Promise<never> {
  process.stderr.write(`regent: ${message}\n`);
  return leave(3);
}

const problem = pageBuildProblem();
if (problem !== null) await fail(`${problem}. Move the checkout to a path without that character.`);

const vite = join(installationRoot, 'node_modules/vite/bin/vite.js');
if (!existsSync(vite)) await fail('the dependencies are not installed. Run `npm ci` first.');

// The build takes seconds, so it runs every time. It removes the old page's stamp, so `./regent` builds it again.
const config = join(installationRoot, 'src/inspector/vite.config.ts');
const build = spawnSync(process.execPath, [vite, 'build', '--config', config, '--outDir', pageFolder, '--logLevel', 'error'], {
  stdio: ['ignore', process.stderr, 'inherit'],
});
if (build.status !== 0) await fail("the inspector's page could not be built.");

// Imported late, because it needs the dependencies.
const { main } = await import('../src/cli/command-line.ts');
await leave(await main(['demo', ...process.argv.slice(2)]));
