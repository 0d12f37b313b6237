import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { RegentError } from '../../../src/domain/errors.ts';
import { rotate } from '../../../src/cli/daemon-client.ts';

/** What `rotate` tells, and how it ends, with a daemon that answers so. */
async function rotated(answer: (response: ServerResponse) => void): Promise<{ readonly told: readonly string[]; readonly end: unknown }> {
  const folder = mkdtempSync(join(tmpdir(), 'regent-rotate-'));
  mkdirSync(join(folder, 'ops'));
  const server = createServer((_, response) => answer(response)).listen(join(folder, 'ops/socket'));
  await once(server, 'listening');
  const told: string[] = [];
  try {
    const end = await rotate(join(folder, 'ops/socket'), (sentence) => told.push(sentence)).then(
      () => 'done',
      ({ code, message, next }: RegentError) => ({ code, message, next }),
    );
    return { told, end };
  } finally {
    server.close();
    rmSync(folder, { recursive: true });
  }
}

const line = (value: object): string => `${JSON.stringify(value)}\n`;

test('each step is told as it happens, and the end', async () => {
  const { told, end } = await rotated((response) =>
    response.end(line({ sentence: 'one' }) + line({ sentence: 'two' }) + line({ done: true })),
  );
  assert.deepEqual({ told, end }, { told: ['one', 'two'], end: 'done' });
});

test("the daemon's refusal is told with what to do", async () => {
  const error = { code: 'REGENT_RENEWAL_STOPPED', message: 'a container is away', next: 'Run it again.' };
  const { end } = await rotated((response) => response.end(line({ error })));
  assert.deepEqual(end, error);
});

test('a daemon that ends in the middle is no success', async () => {
  for (const leave of [
    (response: ServerResponse): void => void response.end(line({ sentence: 'one' })),
    (response: ServerResponse): void => void response.write(line({ sentence: 'one' }), () => response.destroy()),
    (response: ServerResponse): void => void response.destroy(),
  ]) {
    const { end } = await rotated(leave);
    assert.deepEqual(end, {
      code: 'REGENT_NO_DAEMON',
      message: 'the daemon did not answer to the end',
      next: 'Run `./regent rotate --name ops` again: it goes on where it stopped.',
    });
  }
});
