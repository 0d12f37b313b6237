/** Types into each real shell on a terminal, presses Tab, and reads back the arguments that `regent` receives. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { command } from '../../src/util/process.ts';
import { until } from '../support/deadline.ts';

const main = join(import.meta.dirname, '../../src/bin/regent.ts');
const cases = {
  'regent doct\t': 'doctor',
  './regent veri\t': 'verify',
  'regent rig do\t--pu\t': 'rig down --purge',
  'regent up --name status --notebook mi\t': 'up --name status --notebook minimal',
  'regent up --log-level=deb\t': 'up --log-level=debug',
  'regent up --config my\t': 'up --config my file.yaml',
  'regent up --nodes my\t': 'up --nodes my',
  'regent status --pur\t': 'status --pur',
  'regent chaos kill-le\t': 'chaos kill-leader',
  'regent lab pa\t': 'lab paxos',
  'regent completion z\t': 'completion zsh',
};

for (const [shell, flags, load] of [
  ['bash', '--norc', 'source ./_regent'],
  ['zsh', '-f', 'autoload compinit; compinit -u; source ./_regent'],
  ['zsh', '-f', 'fpath+=($PWD); autoload compinit; compinit -u'],
  ['fish', '--no-config', 'source ./_regent'],
] as const)
  test(`${shell} completes commands, options, values and files after: ${load}`, async (t) => {
    const cwd = mkdtempSync(join(tmpdir(), 'regent-completion-'));
    writeFileSync(join(cwd, '_regent'), await command(process.execPath, [main, 'completion', shell], { timeoutMs: 300_000 }));
    writeFileSync(join(cwd, 'regent'), '#!/bin/sh\necho "received<$*>"\n', { mode: 0o755 });
    writeFileSync(join(cwd, 'my file.yaml'), '');
    // Without these folders, fish starts to index the manual pages.
    for (const folder of ['.local/share', '.cache']) mkdirSync(join(cwd, folder, 'fish/generated_completions'), { recursive: true });
    const env = { PATH: `${cwd}:${process.env['PATH']}`, HOME: cwd, TERM: 'dumb' };
    const terminal = spawn('script', ['--quiet', '--command', `exec ${shell} ${flags}`, '/dev/null'], { cwd, env });
    const closed = once(terminal, 'close');
    t.after(async () => {
      terminal.kill();
      await closed;
      rmSync(cwd, { recursive: true });
    });
    let screen = '';
    terminal.stdout.setEncoding('utf8').on('data', (text: string) => (screen += text));
    const enter = (keys: string): Promise<string> => {
      screen = '';
      terminal.stdin.write(`${keys}\n`);
      return until(`${shell} runs ${keys}`, () => /received<(.*)>/.exec(screen)?.[1], 60_000, 20);
    };
    await enter(`${load}; regent`);
    for (const [keys, expected] of Object.entries(cases)) assert.equal(await enter(keys), expected, screen);
  });
