/** Makes every hint that a command prints name the cluster that the command acts on. */
import { nameHints, nameHintsInJson } from '../domain/hint.ts';
import { isClusterName } from '../domain/settings.ts';
import type { Output } from './output.ts';

/** Wraps an output. An invalid name or configuration file is left for the command to report. */
export async function namedOutput(
  output: Output,
  options: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<Output> {
  const fromEnvironment = environment['REGENT_NAME'];
  const name = options['name'] ?? fromEnvironment ?? (await nameInFile(options['config']));
  if (typeof name !== 'string' || !isClusterName(name)) return output;
  // Even the default cluster needs --name while the environment selects another.
  const defaultName = fromEnvironment === name ? undefined : fromEnvironment;
  return {
    ...output,
    out: (text) => output.out((output.json ? nameHintsInJson : nameHints)(text, name, defaultName)),
    err: (text) => output.err(nameHints(text, name, defaultName)),
  };
}

async function nameInFile(file: unknown): Promise<string | undefined> {
  if (typeof file !== 'string') return undefined;
  const { fileSource } = await import('./settings-sources.ts');
  try {
    return fileSource(file).values['name'];
  } catch {
    return undefined;
  }
}
