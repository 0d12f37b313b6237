import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Output } from '../../util/output.ts';
import { renderStatecharts, statechartsFolder } from '../../../tools/statecharts.ts';
import type { Options } from '../../config/options.ts';

type StatechartsOptions = Options & { readonly check?: boolean };

/** Writes `statecharts/`. With --check, it lists the outdated files and exits with 1 if there are any. */
export async function statecharts(options: StatechartsOptions, output: Output): Promise<number> {
  const files = await renderStatecharts();
  const differing = differences(files);
  if (options.check === true) {
    if (output.json) output.out(`${JSON.stringify({ ok: differing.length === 0, differing })}\n`);
    else for (const name of differing) output.out(`statecharts/${name} differs from the code\n`);
    if (differing.length > 0 && !output.quiet) output.err('Run: ./regent statecharts\n');
    return differing.length === 0 ? 0 : 1;
  }
  mkdirSync(statechartsFolder, { recursive: true });
  for (const name of differing) {
    const content = files.get(name);
    if (content === undefined) rmSync(join(statechartsFolder, name));
    else writeFileSync(join(statechartsFolder, name), content);
  }
  if (output.json) output.out(`${JSON.stringify({ files: [...files.keys()], written: differing })}\n`);
  else output.out(`${files.size} files in statecharts/, ${differing.length} updated\n`);
  return 0;
}

/** The names of the files that are missing, outdated or obsolete. */
export function differences(files: ReadonlyMap<string, string>): string[] {
  const existing = readNames();
  return [...new Set([...files.keys(), ...existing])].filter(
    (name) => !existing.includes(name) || files.get(name) !== readFileSync(join(statechartsFolder, name), 'utf8'),
  );
}

function readNames(): string[] {
  try {
    return readdirSync(statechartsFolder);
  } catch {
    return [];
  }
}
