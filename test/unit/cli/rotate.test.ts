// @tags linux
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { tryCommand, type CommandResult } from '../../../src/util/process.ts';

const main = join(import.meta.dirname, '../../../src/bin/regent.ts');
const line = (value: object): string => `${JSON.stringify(value)}\n`;

/** Runs `rotate` against a daemon that responds in this way. */
async function rotate(respond: (response: ServerResponse) => unknown, ...flags: readonly string[]): Promise<CommandResult> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-rotate-'));
  const socket = join(folder.path, 'socket');
  await using server = createServer(({ url }, response) => {
    if (url === '/v1/status') response.end(line({ name: 'ops', containers: [], decisions: [] }));
    else respond(response);
  });
  await once(server.listen(socket), 'listening');
  return await tryCommand(process.execPath, [main, 'rotate', '--socket', socket, ...flags]);
}

test('each step is reported', async () => {
  const { exitCode, stderr } = await rotate((response) =>
    response.end([{ sentence: 'one' }, { sentence: 'two' }, { done: true }].map(line).join('')),
  );
  assert.deepEqual({ exitCode, stderr }, { exitCode: 0, stderr: '  ✓ one\n  ✓ two\n' });
});

test("the daemon's error is shown with its next step", async () => {
  const error = { code: 'REGENT_RENEWAL_STOPPED', message: 'a container is unreachable', next: 'Try later.' };
  const { exitCode, stderr } = await rotate((response) => response.end(line({ error })));
  assert.equal(exitCode, 1);
  assert.match(stderr, /a container is unreachable[^]*Try later/);
});

test('a daemon that exits during a rotation fails the command', async () => {
  for (const [{ exitCode, stderr }, advice] of [
    [await rotate((response) => response.end(line({ sentence: 'one' }))), /again to continue/],
    [await rotate((response) => response.write(line({ sentence: 'one' }), () => response.destroy())), /again to continue/],
    [await rotate((response) => response.destroy(), '--token'), /old token may still be valid/],
  ] as const) {
    assert.equal(exitCode, 1);
    assert.match(stderr, advice);
  }
});
