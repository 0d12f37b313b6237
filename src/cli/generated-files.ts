import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Options } from '../config/options.ts';
import { tryRead } from '../util/files.ts';
import { printResult, type Output } from '../util/output.ts';

export type GenerateOptions = Options & { readonly check?: boolean };

export interface GeneratedFiles {
  readonly folder: string;
  /** Content by file name. `null` marks an obsolete file. */
  readonly files: ReadonlyMap<string, string | null>;
}

/** The names of the files that are missing, outdated or obsolete. */
export function differences({ folder, files }: GeneratedFiles): string[] {
  return [...files.keys()].filter((name) => files.get(name) !== tryRead(join(folder, name)));
}

/** Updates the folder. With --check, it only lists the differences, and returns the exit status 1 if there are any. */
export function generate(command: string, generated: GeneratedFiles, { check }: GenerateOptions, output: Output): number {
  const { folder, files } = generated;
  const differing = differences(generated);
  if (check === true) {
    if (output.json) output.out(`${JSON.stringify({ ok: differing.length === 0, differing })}\n`);
    else for (const name of differing) output.out(`${basename(folder)}/${name} differs from the code\n`);
    if (differing.length > 0 && !output.quiet) output.err(`Run: ./regent ${command}\n`);
    return differing.length === 0 ? 0 : 1;
  }
  for (const name of differing) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    const content = files.get(name);
    if (content == null) rmSync(join(folder, name));
    else writeFileSync(join(folder, name), content);
  }
  const names = [...files.keys()].filter((name) => files.get(name) !== null);
  printResult(output, { files: names, written: differing }, `${names.length} files in ${basename(folder)}/, ${differing.length} updated`);
  return 0;
}
