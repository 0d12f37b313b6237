import { readdirSync } from 'node:fs';
import { renderStatecharts, statechartsFolder } from '../../../tools/statecharts.ts';
import { attempt } from '../../util/attempt.ts';
import type { Output } from '../../util/output.ts';
import { generate, type GeneratedFiles, type GenerateOptions } from '../generated-files.ts';

/** The whole folder is generated, so any other file in it is obsolete. */
export async function statechartFiles(): Promise<GeneratedFiles> {
  const files = new Map<string, string | null>(await renderStatecharts());
  for (const name of attempt(() => readdirSync(statechartsFolder)) ?? []) if (!files.has(name)) files.set(name, null);
  return { folder: statechartsFolder, files };
}

export async function statecharts(options: GenerateOptions, output: Output): Promise<number> {
  return generate('statecharts', await statechartFiles(), options, output);
}
