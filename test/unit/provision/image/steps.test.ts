import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run, runDownload, timed } from '../../../../src/provision/image/steps.ts';

test("a step's messages are not translated, so a full disk is recognized in any locale", async (t) => {
  const { env } = process;
  t.after(() => (process.env = env));
  process.env = { ...env, LC_ALL: 'de_DE.UTF-8', LANGUAGE: 'de' };
  // The host may lack the German locale, so the step translates by itself.
  const step = `
    const isGerman = [process.env.LC_ALL, process.env.LANGUAGE].some((value) => value?.startsWith('de'));
    console.error(isGerman ? 'Auf dem Gerät ist kein Speicherplatz mehr verfügbar' : 'No space left on device');
    process.exitCode = 2;`;
  await assert.rejects(runDownload('a source', process.execPath, ['--eval', step]), /the disk is full/);
});

test('a step reports its stages and its running time, until it fails', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const lines: string[] = [];
  const log = (line: string): void => void lines.push(line);
  const step = timed(log, 'base', () => run('sh', ['-c', 'echo progress: unpacking >&2; printf broken >&2; exit 1'], { log }));
  t.mock.timers.tick(15_000);
  await assert.rejects(step, /exited with 1: broken$/);
  t.mock.timers.tick(15_000);
  assert.match(lines.join('|'), /^base …\|base … \d+ s\|unpacking$/);
});
