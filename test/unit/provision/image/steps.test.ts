import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDownload } from '../../../../src/provision/image/steps.ts';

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
