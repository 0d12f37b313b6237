// @tags linux
/** The README and the docs mention only commands and options that exist. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import type { Command } from 'commander';
import { makeProgram } from '../../../src/cli/command-line.ts';

const root = resolve(import.meta.dirname, '../../..');
const program = makeProgram(() => undefined);
const pages = [
  'README.md',
  'README.zh-CN.md',
  'CONTRIBUTING.md',
  ...['gateway', 'machines', 'modes/external', 'modes/local', 'modes/servers'].map((folder) => `src/${folder}/README.md`),
  ...readdirSync(join(root, 'docs'), { recursive: true }).map((name) => `docs/${String(name)}`),
];
/** The launcher passes these commands to the test runner, so the CLI does not define their options. */
const runnerCommands = new Set(['test']);

/** The arguments of each `regent` invocation in a page's code blocks and inline code. */
function invocationsIn(page: string): readonly (readonly string[])[] {
  const text = readFileSync(join(root, page), 'utf8');
  const code = [...text.matchAll(/`([^`\n]+)`|^ {4}(.+)$|^((?:\.\/)?regent .+)$/gm)].map(
    ([, ticks, block, line]) => ticks ?? block ?? line ?? '',
  );
  return code.flatMap((each) =>
    [...each.matchAll(/(?:^|[\s;&(])(?:\.\/regent|(?<!-u )(?<=^)regent) ([^|;&#)>]+)/g)].map(([, words = '']) => words.trim().split(/\s+/)),
  );
}

function usageProblem(words: readonly string[]): string | null {
  let command: Command = program;
  for (const word of words) {
    const found = command.commands.find((each) => each.name() === word);
    if (found === undefined) break;
    command = found;
  }
  const [name = ''] = words;
  if (command === program && /^[a-z]/.test(name)) return `there is no command ${name}`;
  if (runnerCommands.has(command.name()) || command.name() === 'docker') return null;
  const until = words.indexOf('--');
  for (const word of until < 0 ? words : words.slice(0, until)) {
    const [option = ''] = /^--[a-z][a-z-]*/.exec(word) ?? [];
    if (option === '' || option === '--help' || option === '--version') continue;
    if (!command.options.some(({ long }) => long === option)) return `${command.name()} has no option ${option}`;
  }
  return null;
}

test('every command and option in the README and the docs exists', () => {
  let seen = 0;
  const wrong = pages
    .filter((page) => page.endsWith('.md'))
    .flatMap((page) =>
      invocationsIn(page).flatMap((words) => {
        seen += 1;
        const why = usageProblem(words);
        return why === null ? [] : [`${page}: \`regent ${words.join(' ')}\`: ${why}`];
      }),
    );
  assert.deepEqual(wrong, []);
  assert.ok(seen > 40, `only ${seen} were found`);
});

test('an unknown command or option is detected', () => {
  assert.equal(usageProblem(['mend']), 'there is no command mend');
  assert.equal(usageProblem(['up', '--never']), 'up has no option --never');
  assert.equal(usageProblem(['rig', 'up', '--mesos', 'http://127.0.0.1:5050']), null);
});
