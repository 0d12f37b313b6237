/**
 * Checks that command output in the documentation matches the actual output. An HTML comment before each block names the command.
 * `REGENT_UPDATE=1` regenerates the blocks.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const root = join(import.meta.dirname, '../../..');
const block = /<!-- output of (\.\/regent [^\n]*) -->\n\n```text\n[\s\S]*?```\n/g;

function outputOf(command: string): string {
  const args = command.split(' ').slice(1);
  const { stdout, stderr, status } = spawnSync(process.execPath, ['src/bin/regent.ts', ...args], { cwd: root, encoding: 'utf8' });
  assert.equal(status, 0, `${command}: ${stderr}`);
  return stdout.replaceAll(/[ \t]+$/gm, '').trimEnd();
}

for (const file of globSync(['README*.md', 'docs/**/*.md'], { cwd: root }).toSorted()) {
  const text = readFileSync(join(root, file), 'utf8');
  if (text.match(block) === null) continue;
  test(`${file} shows the actual command output`, () => {
    const renewed = text.replaceAll(block, (_, command: string) => {
      return `<!-- output of ${command} -->\n\n\`\`\`text\n${outputOf(command)}\n\`\`\`\n`;
    });
    if (process.env['REGENT_UPDATE'] === '1') writeFileSync(join(root, file), renewed);
    else assert.equal(text, renewed, 'run: REGENT_UPDATE=1 ./regent test unit');
  });
}
