/** Builds the inspector's page. Its stamp lists the hash of every input. */
import { hash } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MachineError } from '../../domain/errors.ts';
import { tryRead } from '../../util/files.ts';
import { installationRoot, pageFolder } from '../../util/installation.ts';
import { filesUnder } from '../versions/contents.ts';
import type { Installer } from './installer.ts';

const inputs = ['packages/inspector/src', 'src/inspector', 'src/domain', 'package-lock.json'];

function stampOfInputs(): string {
  return inputs
    .flatMap((path) => filesUnder(installationRoot, path, /^\./))
    .map((file) => `${hash('sha256', readFileSync(join(installationRoot, file)))}  ${file}\n`)
    .toSorted()
    .join('');
}

export const hasPage = (): boolean => tryRead(join(pageFolder, 'stamp')) === stampOfInputs();

export async function buildPage(installer: Installer): Promise<void> {
  const stamp = stampOfInputs();
  const partial = `${pageFolder}.part`;
  rmSync(partial, { recursive: true, force: true });
  mkdirSync(partial);
  const vite = join(installationRoot, 'node_modules/vite/bin/vite.js');
  const config = join(installationRoot, 'src/inspector/vite.config.ts');
  const args = [vite, 'build', '--config', config, '--outDir', partial, '--logLevel', 'error'];
  const { exitCode, stderr } = await installer.execute(process.execPath, args);
  if (exitCode !== 0) throw new MachineError("the inspector's page could not be built", { cause: new Error(stderr.trim()) });
  writeFileSync(join(partial, 'stamp'), stamp);
  rmSync(pageFolder, { recursive: true, force: true });
  renameSync(partial, pageFolder);
}
