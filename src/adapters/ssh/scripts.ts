/**
 * The scripts in image/commands. The daemon sends their text with each command, so they also work in a container of an earlier or a custom
 * image. They are read once, so a running daemon does not depend on the folder.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { singleQuote } from '../../util/shell.ts';

const folder = resolve(import.meta.dirname, '../../../image/commands');

/** Drops comment lines, and inlines each line of the form `. ./NAME.sh`. */
function load(file: string): string {
  return readFileSync(join(folder, file), 'utf8')
    .replaceAll(/^ *#.*\n/gm, '')
    .replaceAll(/^ *\. \.\/([\w-]+\.sh)$/gm, (_, sourced: string) => load(sourced));
}

const scripts = new Map(readdirSync(folder).map((file) => [basename(file, '.sh'), load(file)]));

/** The command for root's Bash that runs image/commands/NAME.sh. Every account can read the arguments: pass secrets on standard input. */
export function script(name: string, ...args: readonly string[]): string {
  const text = scripts.get(name);
  if (text === undefined) throw new Error(`${name}.sh is missing from ${folder}`);
  return `set -- ${args.map(singleQuote).join(' ')}\n${text}`;
}

/** Encodes bytes as one word that `printf %b` decodes. */
export function escapeBytes(bytes: Buffer): string {
  return bytes.toString('latin1').replaceAll(/[^!-[\]-~]/g, (byte) => `\\0${byte.charCodeAt(0).toString(8).padStart(3, '0')}`);
}
