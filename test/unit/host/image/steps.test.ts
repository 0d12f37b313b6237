import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { getPriority, tmpdir } from 'node:os';
import { join, matchesGlob } from 'node:path';
import { test } from 'node:test';
import { defaultSocketPath } from '../../../../src/api/socket-path.ts';
import { run, runDownload, timed } from '../../../../src/host/image/steps.ts';
import { Installer } from '../../../../src/host/needs/installer.ts';
import { socketPath } from '../../../../src/modes/local/access/cluster-files.ts';
import { tryCommand } from '../../../../src/util/process.ts';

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

// The signal and the step's exit reach Node through different threads, in either order.
test('a download that Ctrl-C has killed is not repeated, even if its exit is seen before the signal', async () => {
  const script = `
    import { subscribe } from 'node:diagnostics_channel';
    import { runDownload } from '${import.meta.resolve('../../../../src/host/image/steps.ts')}';
    subscribe('child_process', ({ process: child }) => {
      console.log('started');
      child.once('close', () => setTimeout(() => process.exit(130), 200));
    });
    await runDownload('a source', 'sh', ['-c', 'kill -INT $$']);`;
  const { exitCode, stdout, stderr } = await tryCommand(process.execPath, ['--input-type=module', '--eval', script]);
  assert.equal(stdout, 'started\n');
  assert.equal(exitCode, 130, stderr);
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

test('build and installation steps lower their priority only while a cluster runs on the host', async (t) => {
  using cache = fs.mkdtempDisposableSync(join(tmpdir(), 'regent-steps-'));
  let sockets: readonly string[] = [];
  t.mock.method(process as { getuid: () => number }, 'getuid', () => 0);
  const glob = t.mock.method(fs, 'globSync', (pattern: string) => sockets.filter((path) => matchesGlob(path, pattern)));
  syncBuiltinESMExports();
  t.after(() => {
    glob.mock.restore();
    syncBuiltinESMExports();
  });
  for (sockets of [[], [socketPath('demo')], [defaultSocketPath('demo')]]) {
    const nicenesses: number[] = [];
    const log = (line: string): void => void nicenesses.push(Number(line));
    await run('sh', ['-c', 'echo progress: $(nice)'], { log });
    await Installer.run(cache.path, log, async (installer) => {
      await installer.execute('nice', []);
    });
    const expected = sockets.length === 0 ? getPriority() : Math.max(10, getPriority());
    assert.deepEqual(nicenesses, [expected, expected]);
  }
});
