/** Checks that each Chinese page has the same headings, commands, code, figures and outputs as its English original. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';

const root = join(import.meta.dirname, '../../..');
const read = (file: string): string => readFileSync(join(root, file), 'utf8');

const pages = globSync(['README.zh-CN.md', 'docs/zh-CN/*.md'], { cwd: root }).toSorted();
const englishOf = (page: string): string =>
  globSync(page.replace('.zh-CN', '').replace('zh-CN/', '{guides,operations,reference,internals}/'), { cwd: root })[0] ??
  assert.fail(`${page} has no original`);

/** Heading levels, ignoring code blocks. */
const headings = (text: string): readonly string[] => withoutBlocks(text).match(/^#+(?= )/gm) ?? [];
const withoutBlocks = (text: string): string => text.replaceAll(/```[\s\S]*?```/g, '');
const code = (text: string): readonly string[] => (withoutBlocks(text).match(/`[^`\n]+`/g) ?? []).toSorted();
/** Commands in indented blocks, without trailing comments. */
const commands = (text: string): readonly string[] => (text.match(/^ {4}\.\/regent [^\n#]*/gm) ?? []).map((line) => line.trim());
const outputs = (text: string): readonly string[] => text.match(/```(?:text|python)\n[\s\S]*?```/g) ?? [];
/** Numbers in tables and prose. Single digits are ignored, because a translation may spell them out. */
const figures = (text: string): readonly string[] =>
  (
    withoutBlocks(text)
      .replaceAll(/`[^`\n]*`|^ {4}.*$|\(([^)\s]+\.md)\)/gm, '')
      .match(/\d[\d,.]*\d/g) ?? []
  ).toSorted();

describe('Chinese pages', () => {
  test('the tasks page shows a command and its output for each of the four tasks', () => {
    const [, ...tasks] = read('docs/zh-CN/tasks.md').split(/^## /m);
    assert.equal(tasks.length, 4);
    for (const task of tasks) {
      const shown = /<!-- output of (.+) -->/.exec(task)?.[1];
      assert.ok(shown !== undefined && commands(task).includes(shown), `${task.split('\n')[0]}: no command with its output`);
    }
  });

  for (const page of pages) {
    if (page === 'docs/zh-CN/tasks.md') continue;
    const english = englishOf(page);
    const [ours, theirs] = [read(page), read(english)];
    test(`${page} has the headings, commands, code, figures and outputs of ${english}`, () => {
      for (const part of [headings, commands, code, figures, outputs]) assert.deepEqual(part(ours), part(theirs), part.name);
    });
  }
});
