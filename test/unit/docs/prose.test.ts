/** Style checks that the linters do not cover: no vague pronouns, and at most 140 characters per line. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const root = join(import.meta.dirname, '../../..');
const longest = 140;

/** Maps each vague pronoun to suggested replacements. */
const instead: Readonly<Record<string, string>> = {
  nobody: 'no daemon, no container, no account',
  whoever: 'the daemon that, the container that, a user who',
  somebody: 'another program, another container, an operator',
  anybody: 'any program, any account',
  everybody: 'all containers, every account',
};
const vague = new RegExp(`\\b(${Object.keys(instead).join('|')})\\b`, 'gi');

/** Whether a line cannot be wrapped: a table row, command output or a regular expression. */
const isWhole = (file: string, line: string, isOutput: boolean): boolean =>
  file.endsWith('.md') ? isOutput || line.startsWith('|') : /^\s*\/.+\/[a-z]*(?:[,;]|\.test\()?$/.test(line);

/** Returns one message per vague word or overlong line. */
function faultsIn(file: string, text: string): readonly string[] {
  let isOutput = false;
  return text.split('\n').flatMap((line, index) => {
    const place = `${file}:${index + 1}`;
    if (line.startsWith('```')) isOutput = !isOutput;
    const words = [...line.replaceAll('`nobody`', '').matchAll(vague)].map(
      ([word]) => `${place} says "${word}"; write which is meant: ${instead[word.toLowerCase()] ?? ''}`,
    );
    if (line.length <= longest || isWhole(file, line, isOutput)) return words;
    return [...words, `${place} has ${line.length} characters; break it so that it has at most ${longest}`];
  });
}

const isGenerated = (file: string): boolean => /\/generated\/|^docs\/(zh-CN|images)\/|\.(json|ya?ml|svg|proto)$/.test(file);

test('vague words and long lines are reported with a location and a fix', () => {
  const text = ['// Nobody leads.', 'The account `nobody` runs it.', `// ${'x'.repeat(longest)}`, `  /${'x'.repeat(longest)}/,`].join('\n');
  assert.deepEqual(faultsIn('src/x.ts', text), [
    'src/x.ts:1 says "Nobody"; write which is meant: no daemon, no container, no account',
    'src/x.ts:3 has 143 characters; break it so that it has at most 140',
  ]);
  assert.deepEqual(faultsIn('docs/x.md', `| ${'x'.repeat(longest)} |\n\`\`\`text\n${'x'.repeat(longest + 1)}\n\`\`\``), []);
});

test('sources and documents have no vague words and no lines over 140 characters', () => {
  const files = globSync(['src/**/*', 'packages/*/{src/**/*,*.md}', 'docs/**/*', '*.md', '*.ts'], { cwd: root, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(root.length + 1))
    .filter((file) => !isGenerated(file) && file !== 'README.zh-CN.md');
  assert.ok(files.length > 300, `only ${files.length} files were found`);
  const faults = files.toSorted().flatMap((file) => faultsIn(file, readFileSync(join(root, file), 'utf8')));
  assert.equal(faults.length, 0, `\n${faults.join('\n')}`);
});
