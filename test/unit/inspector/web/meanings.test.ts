import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { explain, meanings, partsOf } from '../../../../src/inspector/web/meanings.ts';

test("technical terms are detected in the page's text, and each is in the glossary", () => {
  assert.deepEqual(partsOf('learner, term 3, no lag'), ['', 'learner', ', ', 'term', ' 3, no lag']);
  assert.equal(explain('demo-0 (slot 1)'), meanings['slot']);
  assert.equal(explain('Epoch'), meanings['epoch']);
  assert.equal(explain('terminal'), undefined);
  const glossary = readFileSync(new URL('../../../../docs/reference/glossary.md', import.meta.url), 'utf8');
  for (const word of Object.keys(meanings)) assert.match(glossary, new RegExp(`^\\| ${word} \\|`, 'm'));
});
