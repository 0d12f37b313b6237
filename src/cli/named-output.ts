/** Creates a command's output, in which every hint names the cluster that the command acts on. */
import { rewriteHintsInJson, selectInHints } from '../domain/hint.ts';
import { isClusterName } from '../domain/settings.ts';
import type { Environment, Options } from '../config/options.ts';
import { withClusterName, createOutput, type Output } from '../util/output.ts';
import { shellQuote } from '../util/shell.ts';

export function outputOf(options: Options): Output {
  const terminal = process.stderr.isTTY === true && process.env['NO_COLOR'] === undefined && process.env['TERM'] !== 'dumb';
  return createOutput({ json: options['json'] === true, quiet: options['quiet'] === true, redraw: terminal });
}

/** Wraps an output. An invalid name or configuration file is left for the command to report. */
export async function namedOutput(
  output: Output,
  options: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<Output> {
  const name = options['name'] ?? environment['REGENT_NAME'] ?? (await nameInFile(options['config']));
  return typeof name === 'string' && isClusterName(name) ? withClusterName(output, name, environment) : output;
}

/** For an operator command: hints repeat the options with which the user selected the cluster. */
export async function selectedOutput(output: Output, options: Options, environment: Environment): Promise<Output> {
  const flags = ['name', 'config', 'socket', 'endpoint', 'credentials'].filter((flag) => options[flag] !== undefined);
  if (flags.every((flag) => flag === 'name')) return namedOutput(output, options, environment);
  const selector = flags.map((flag) => `--${flag} ${shellQuote(String(options[flag]))}`).join(' ');
  const file = typeof options['config'] === 'string' ? shellQuote(options['config']) : 'FILE';
  const select = (text: string): string =>
    selectInHints(text, selector).replace(/(?<=`\.\/regent (?:(?:un)?deploy|[a-z]+ --config) )FILE/g, () => file);
  const selected: Output = {
    ...output,
    out: (text) => output.out(output.json ? rewriteHintsInJson(text, select) : select(text)),
    err: (text) => output.err(select(text)),
  };
  // Commands such as `up` take only a name.
  const name = await import('../modes/selection.ts')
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
