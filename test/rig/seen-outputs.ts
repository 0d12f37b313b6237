/**
 * What pages show as seen on a real cluster was printed by one: a comment `<!-- seen: COMMANDS -->` stands before such a block.
 *
 *     node test/rig/seen-outputs.ts        runs them all on a cluster of its own, and writes the blocks anew
 *
 * A test of the rig compares one of them with what is printed today.
 */
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../..');
const block = /(<!-- seen: (.+) -->\n\n```text\n)([\s\S]*?)(```\n)/g;

export interface Seen {
  /** For a shell in the folder of the sources. */
  readonly commands: string;
  readonly shown: string;
}

/** Of a page: a translation shows the same blocks in the same order. */
export function seenOn(page: string): readonly Seen[] {
  return [...readFileSync(join(root, page), 'utf8').matchAll(block)].map(([, , commands = '', shown = '']) => ({ commands, shown }));
}

/** Runs commands as a reader would, on the cluster `name`; the reader's is called `regent`. Sums of the rounds shown are left out. */
export function outputOf(commands: string, name: string): string {
  const { stdout } = spawnSync('sh', ['-c', `{ ${commands}; } 2>&1`], {
    cwd: root,
    encoding: 'utf8',
    env: { ...process.env, REGENT_NAME: name },
  });
  return stdout.replaceAll(name, 'regent').replaceAll(/^[\w-]+: median .*\n/gm, '');
}

/** A line without what differs from one run to the next: numbers, and which of several parts it was. */
export function formOf(line: string): string {
  return line
    .replaceAll(/ \(last: .*?\)(?=, )|, \d+ unexpected elections?/g, '')
    .replaceAll(/\b(follows|leads)\b/g, 'is there')
    .replaceAll(/(-?\d+)+(\.\d+)?/g, '');
}

/** @throws where a command has failed: a busy machine is no example */
function wellDone(commands: string, output: string): string {
  if (output.trim() === '' || /^(✗|regent: )/m.test(output)) throw new Error(`${commands} failed, and no page was written:\n${output}`);
  return output;
}

function writeAll(name: string): void {
  const outputs = new Map<string, readonly string[]>();
  for (const page of globSync('docs/**/*.md', { cwd: root }).toSorted()) {
    const seen = seenOn(page);
    if (seen.length === 0) continue;
    const key = seen.map(({ commands }) => commands).join('\n');
    const printed = outputs.get(key) ?? seen.map(({ commands }) => wellDone(commands, outputOf(commands, name)));
    outputs.set(key, printed);
    const rest = [...printed];
    const renewed = readFileSync(join(root, page), 'utf8').replaceAll(
      block,
      (_, before: string, _commands, _shown, after: string) => before + (rest.shift() ?? '') + after,
    );
    writeFileSync(join(root, page), renewed);
  }
}

if (import.meta.main) {
  const name = `seen${process.pid.toString(36)}`;
  const regent = (...args: readonly string[]): void =>
    void spawnSync(join(root, 'regent'), [...args, '--name', name], { cwd: root, stdio: 'inherit' });
  try {
    regent('up', '--masters', '3', '--standbys', '1');
    writeAll(name);
  } finally {
    regent('down', '--purge');
  }
}
