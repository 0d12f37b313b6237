/** How an operator's command reaches the daemon. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { sendCommand } from '../../../../src/modes/local/access/api.ts';

/** Sends a command to a stub daemon that gives this answer. Returns the requests it received and the error, if any. */
async function sendToStub(answer: { readonly state: string; readonly isTaken: boolean }) {
  const folder = mkdtempSync(join(tmpdir(), 'regent-orders-'));
  const sent: string[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      sent.push(`${request.method} ${request.url} ${body}`);
      response.end(JSON.stringify(answer));
    });
  });
  await new Promise<void>((resolve) => server.listen(join(folder, 'socket'), resolve));
  try {
    const end = await sendCommand(join(folder, 'socket'), { type: 'agent.drain', hostname: 'agent1' }).catch((error: unknown) => error);
    return { sent, end };
  } finally {
    server.close();
    rmSync(folder, { recursive: true });
  }
}

test('a command is posted with its arguments and accepted', async () => {
  assert.deepEqual(await sendToStub({ state: 'managing', isTaken: true }), {
    sent: ['POST /v1/orders {"type":"agent.drain","hostname":"agent1"}'],
    end: undefined,
  });
});

test("a command that the daemon cannot accept now fails with the daemon's state", async () => {
  const { end } = await sendToStub({ state: 'paused.awaitingResume', isTaken: false });
  assert.equal((end as { code?: string }).code, 'REGENT_NOT_NOW');
  assert.match(String(end), /paused\.awaitingResume/);
});

test('a command fails with REGENT_NO_DAEMON if no daemon responds', async () => {
  await assert.rejects(sendCommand('/nowhere/socket', { type: 'cluster.pause' }), { code: 'REGENT_NO_DAEMON' });
});
