/** How an operator's order reaches the daemon. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { sendCommand } from '../../../src/targets/local/access/api.ts';

/** What a daemon was sent, and how the command that sent it ends. */
async function given(answer: { readonly state: string; readonly isTaken: boolean }) {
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

test('an order is sent whole, and taken', async () => {
  assert.deepEqual(await given({ state: 'serving', isTaken: true }), {
    sent: ['POST /v1/orders {"type":"agent.drain","hostname":"agent1"}'],
    end: undefined,
  });
});

test('an order that the daemon cannot take now is refused, with its state', async () => {
  const { end } = await given({ state: 'paused.holding', isTaken: false });
  assert.equal((end as { code?: string }).code, 'REGENT_NOT_NOW');
  assert.match(String(end), /paused\.holding/);
});

test('where no daemon answers that is said', async () => {
  await assert.rejects(sendCommand('/nowhere/socket', { type: 'cluster.pause' }), { code: 'REGENT_NO_DAEMON' });
});
