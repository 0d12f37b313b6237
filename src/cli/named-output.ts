/** Makes every hint that a command prints name the cluster that the command acts on. */
import { nameHints, nameHintsInJson, rewriteHintsInJson, selectInHints } from '../domain/hint.ts';
import { isClusterName } from '../domain/settings.ts';
import type { Environment, Options } from '../targets/selection.ts';
import type { Output } from '../util/output.ts';
import { shellQuote } from '../util/shell.ts';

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

/** For an operator command: hints repeat the options with which the user selected the cluster. */
export async function selectedOutput(output: Output, options: Options, environment: Environment): Promise<Output> {
  const flags = ['name', 'config', 'socket', 'endpoint', 'credentials'].filter((flag) => options[flag] !== undefined);
  if (flags.every((flag) => flag === 'name')) return namedOutput(output, options, environment);
  const selector = flags.map((flag) => `--${flag} ${shellQuote(String(options[flag]))}`).join(' ');
  const file = typeof options['config'] === 'string' ? shellQuote(options['config']) : 'FILE';
  const select = (text: string): string => selectInHints(text, selector).replace(/(?<=`\.\/regent (?:un)?deploy )FILE/g, () => file);
  const selected: Output = {
    ...output,
    out: (text) => output.out(output.json ? rewriteHintsInJson(text, select) : select(text)),
    err: (text) => output.err(select(text)),
  };
  // Commands such as `up` take only a name.
  const name = await import('../targets/selection.ts')
    .then(({ selectCluster }) => selectCluster(options, environment).name)
    .catch(() => undefined);
  return namedOutput(selected, { name }, environment);
}

async function nameInFile(file: unknown): Promise<string | undefined> {
  if (typeof file !== 'string') return undefined;
  const { fileSource } = await import('../config/sources.ts');
  try {
    return fileSource(file).values['name'];
  } catch {
    return undefined;
  }
}
