import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createOutput, Progress } from '../../../src/util/output.ts';

function written(options: { json?: boolean; redraw?: boolean } = {}) {
  const texts = { out: '', err: '' };
  const output = createOutput(
    { json: false, quiet: false, redraw: false, ...options },
    { write: (text) => (texts.out += text) },
    { write: (text) => (texts.err += text) },
  );
  return { output, texts };
}

/** Sets the window title, clears the screen (with ESC [ and with the C1 CSI), overwrites the line and reverses the text direction. */
const hostile = 'a\u001b]0;title\u0007b\u001b[2Jc\u009b2Jd\rsafe\u202eefas\u007f';

test('control characters in untrusted text are replaced before they reach the terminal', () => {
  const { output, texts } = written();
  output.out(`${hostile}\tkept\n`);
  output.err(`${hostile} Grüße 你好 ✓\n`);
  assert.equal(texts.out, 'a�]0;title�b�[2Jc�2Jd�safe�efas�\tkept\n');
  assert.match(texts.err, / Grüße 你好 ✓\n$/);
});

test('JSON output preserves control characters as escape sequences', () => {
  const { output, texts } = written({ json: true });
  output.out(`${JSON.stringify({ name: hostile })}\n`);
  assert.doesNotMatch(texts.out.trimEnd(), /\p{C}/u);
  assert.deepEqual(JSON.parse(texts.out), { name: hostile });
});

test('progress output keeps its own escape sequences and replaces those in its text', () => {
  const { output, texts } = written({ redraw: true });
  const progress = new Progress(output);
  progress.begin('cluster');
  progress.detail('\u001b[31mred');
  progress.end();
  assert.ok(texts.err.includes('\r\u001b[K  … cluster: �[31mred\r\u001b[K  ✓ cluster'), JSON.stringify(texts.err));
});
