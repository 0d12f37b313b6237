import type { Command } from 'commander';
import { renderCommands } from '../../../tools/commands-docs.ts';
import { docsFolder, renderSettings } from '../../../tools/settings-docs.ts';
import type { Output } from '../../util/output.ts';
import { generate, type GenerateOptions } from '../generated-files.ts';

export function settingsOf(program: Command): (options: GenerateOptions, output: Output) => number {
  const files = new Map([...renderSettings(), ['reference/commands.md', renderCommands(program)]]);
  return (options, output) => generate('settings', { folder: docsFolder, files }, options, output);
}
