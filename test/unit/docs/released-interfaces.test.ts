/** A program that follows the user docs of the last release keeps working. See test/fixtures/interfaces/README.md. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { documentedInterfaces } from '../../support/interfaces.ts';

const folder = 'test/fixtures/interfaces';

function linesOf(file: string): readonly string[] {
  const lines = readFileSync(join(import.meta.dirname, '../../..', folder, file), 'utf8').split('\n');
  return lines.filter((line) => line !== '' && !line.startsWith('#'));
}

const released = linesOf('last-release.txt');
const breaks = linesOf('breaks.txt');
/** A break also covers the options, fields and values below it. */
const covers = (broken: string, line: string): boolean => line === broken || [' ', '.'].some((next) => line.startsWith(broken + next));

test('every interface that the last release documents still exists, unless its break is listed', async () => {
  const current = new Set(await documentedInterfaces());
  const gone = released.filter((line) => !current.has(line) && !breaks.some((broken) => covers(broken, line)));
  assert.deepEqual(
    gone,
    [],
    `Restore these, or list them in ${folder}/breaks.txt and give the upgrade step in CHANGELOG.md:\n${gone.join('\n')}`,
  );
});

test('every listed break is a line of the record', () => {
  assert.deepEqual(
    breaks.filter((broken) => !released.includes(broken)),
    [],
  );
});
