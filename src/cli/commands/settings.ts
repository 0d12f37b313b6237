import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { renderCommands } from '../../../tools/commands-docs.ts';
import type { Output } from '../../util/output.ts';
import { docsFolder, renderSettings } from '../../../tools/settings-docs.ts';
import type { Options } from '../../config/options.ts';

type SettingsOptions = Options & { readonly check?: boolean };

export function settingsOf(program: Command): (options: SettingsOptions, output: Output) => number {
  return (options, output) => generate(program, options, output);
}

/** Writes the generated references in docs/. With --check, it lists the outdated ones and exits with 1 if there are any. */
function generate(program: Command, options: SettingsOptions, output: Output): number {
  const files = new Map([...renderSettings(), ['commands.md', renderCommands(program)]]);
  const differing = [...files].filter(([name, content]) => read(join(docsFolder, name)) !== content).map(([name]) => name);
  if (options.check === true) {
    if (output.json) output.out(`${JSON.stringify({ ok: differing.length === 0, differing })}\n`);
    else for (const name of differing) output.out(`docs/${name} differs from the code\n`);
    if (differing.length > 0 && !output.quiet) output.err('Run: ./regent settings\n');
    return differing.length === 0 ? 0 : 1;
  }
  for (const name of differing) writeFileSync(join(docsFolder, name), files.get(name) ?? '');
  if (output.json) output.out(`${JSON.stringify({ files: [...files.keys()], written: differing })}\n`);
  else output.out(`${files.size} files in docs/, ${differing.length} updated\n`);
  return 0;
}

function read(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}
