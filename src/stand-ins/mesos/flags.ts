/** Command-line parsing for the master and the agent. */
import { readFileSync } from 'node:fs';

/**
 * Parses `--name value` and `--name=value`, and exits with the help text on an unknown name. As in Mesos, the value `file://PATH` stands
 * for the file's content, which keeps secrets out of the process list.
 */
export function readFlags<K extends string>(
  argv: readonly string[],
  known: Readonly<Record<K, { readonly help: string; readonly fallback?: string }>>,
  usage: string,
): Record<K, string> {
  const values: Record<string, string> = {};
  for (const [name, { fallback }] of Object.entries<{ help: string; fallback?: string }>(known))
    if (fallback !== undefined) values[name] = fallback;
  const fail = (message: string, status: number): never => {
    const lines = Object.entries<{ help: string; fallback?: string }>(known).map(
      ([name, { help, fallback }]) => `  --${name.padEnd(26)} ${help}${fallback === undefined ? '' : ` (default ${fallback})`}`,
    );
    (status === 0 ? process.stdout : process.stderr).write(`${message}${usage}\n${lines.join('\n')}\n`);
    return process.exit(status);
  };
  for (let at = 0; at < argv.length; at += 1) {
    const argument = argv[at] ?? '';
    if (argument === '--help') fail('', 0);
    const [name = '', given] = argument.replace(/^--/, '').split(/=(.*)/s);
    if (!argument.startsWith('--') || !(name in known)) fail(`unknown flag ${argument}\n`, 2);
    const value = given ?? argv[(at += 1)];
    values[name] = value ?? fail(`--${name} needs a value\n`, 2);
    if (value?.startsWith('file://')) values[name] = readFileSync(value.slice('file://'.length), 'utf8').trim();
  }
  for (const name of Object.keys(known)) if (values[name] === undefined) fail(`--${name} is missing\n`, 2);
  return values as Record<K, string>;
}
