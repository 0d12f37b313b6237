/** Checks relative links in Markdown files, and the documentation paths that source files cite. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, matchesGlob } from 'node:path';
import { test } from 'node:test';

const root = join(import.meta.dirname, '../../..');
const read = (file: string): string => readFileSync(join(root, file), 'utf8');
const withoutFences = (text: string): string => text.replaceAll(/^```[\s\S]*?^```/gm, '');
const patterns = ['*.md', '{docs,src,statecharts}/**/*.md', '{bench,container,image,test}/README.md', 'packages/*/*.md'];
const pages = globSync(patterns, { cwd: root });

interface Link {
  /** Relative to the repository's root. */
  readonly file: string;
  readonly anchor: string | undefined;
}

function linksIn(page: string, text: string = read(page)): readonly Link[] {
  const prose = withoutFences(text).replaceAll(/`[^`\n]*`/g, '');
  return [...prose.matchAll(/\]\((?![a-z]+:)([^)#\s]*)(?:#([^)\s]+))?\)/g)].map(([, path = '', anchor]) => ({
    file: path === '' ? page : join(dirname(page), path),
    anchor,
  }));
}

/** Returns the anchors that GitHub derives from the headings. */
function anchorsIn(text: string): readonly string[] {
  return [...withoutFences(text).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

function brokenLinks(source: string, links: readonly Link[]): readonly string[] {
  return links.flatMap(({ file, anchor }) => {
    if (!existsSync(join(root, file))) return [`${source}: ${file} does not exist`];
    return anchor === undefined || anchorsIn(read(file)).includes(anchor) ? [] : [`${source}: ${file} has no heading #${anchor}`];
  });
}

test('a missing file or heading is reported, and code and external links are ignored', () => {
  const text = '[a](gone.md) [b](README.md#gone) [c](#limits) `[d](code.md)` [e](https://example.org/x.md)';
  assert.deepEqual(brokenLinks('sample', linksIn('README.md', text)), [
    'sample: gone.md does not exist',
    'sample: README.md has no heading #gone',
  ]);
});

test('every relative link points to an existing file and heading', () => {
  const broken = pages.flatMap((page) => brokenLinks(page, linksIn(page)));
  assert.deepEqual(broken, []);
});

test('every page of the manual can be reached from the README', () => {
  const reached = new Set(['README.md']);
  for (const page of reached) for (const { file } of linksIn(page)) if (pages.includes(file)) reached.add(file);
  const orphans = pages.filter((page) => page.startsWith('docs/') && !reached.has(page));
  assert.deepEqual(orphans, []);
});

test('the npm package has every file that the manual links to, except its pictures', () => {
  const { files } = JSON.parse(read('package.json')) as { files: readonly string[] };
  // npm always adds the READMEs.
  const entries = ['README*', ...files].map((entry) => entry.replace(/^(!?)\//, '$1'));
  const isPacked = (file: string): boolean =>
    entries.findLast((entry) => matchesGlob(file, `${entry.replace('!', '')}{,/**}`))?.startsWith('!') === false;
  const linked = pages.filter((page) => page.startsWith('docs/')).flatMap((page) => linksIn(page).map(({ file }) => file));
  assert.deepEqual(
    [...new Set(linked)].filter((file) => !isPacked(file) && !file.startsWith('docs/images/')),
    [],
  );
});

test('every page that a source file cites exists', () => {
  const sources = globSync(['regent', '*.ts', '{src,image,test,bench,packages/*/src}/**/*.{ts,tsx,py,sh}'], { cwd: root });
  const broken = sources
    .filter((source) => !source.startsWith('test/unit/docs/'))
    .flatMap((source) => {
      const cited = [...read(source).matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)].map(([, file = '', anchor]) => ({ file, anchor }));
      return brokenLinks(source, cited);
    });
  assert.deepEqual(broken, []);
});
