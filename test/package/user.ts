/** An account without root, and the programs that it gets. */
import { cpSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { copyNode } from '../../src/host/versions/contents.ts';
import { command } from '../../src/util/process.ts';
import { installFixture } from '../fixtures/install.ts';

const isRoot = process.getuid?.() === 0;
const account = 65534;

/** Put before a command. Empty if the tests already run without root. */
export const withoutRoot: readonly string[] = isRoot ? ['setpriv', `--reuid=${account}`, `--regid=${account}`, '--clear-groups'] : [];

export async function giveToUser(folder: string): Promise<void> {
  if (isRoot) await command('chown', ['--recursive', `${account}:${account}`, folder]);
}

/** Returns a folder for PATH with `node`, `npm` (version 12) and `sh`. They are copied, because the account may not read this checkout. */
export function createToolFolder(parent: string): string {
  const bin = join(parent, 'tools/bin');
  copyNode(process.execPath, bin);
  cpSync(join(installFixture('npm12').folder, 'node_modules/npm'), join(parent, 'tools/npm'), { recursive: true });
  symlinkSync('../npm/bin/npm-cli.js', join(bin, 'npm'));
  symlinkSync('/bin/sh', join(bin, 'sh'));
  return bin;
}
