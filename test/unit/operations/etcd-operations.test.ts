// @tags linux
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ApiClient } from '../../../src/api/client.ts';
import { restoreSnapshot } from '../../../src/operations/etcd-operations.ts';

const restored = { code: 'snapshot.restored', fields: { file: 'a.db' }, sentence: 'any wording' };
const failed = { code: 'snapshot.restore_failed', fields: { file: 'a.db' }, sentence: 'the share is full' };

/** Restores through a daemon whose clock is decades behind, and which has reported both outcomes before. */
async function restore(afterOrder: object): Promise<readonly string[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-restore-'));
  const socket = join(folder.path, 'socket');
  const status = {
    pid: 1,
    tags: ['managing'],
    containers: [],
    waitingFor: [],
    electionTimes: {},
    decisions: [restored, failed].map((event) => ({ ...event, atMs: 5 })),
  };
  await using server = createServer(({ method }, response) => {
    if (method === 'POST') Object.assign(status, afterOrder);
    response.end(JSON.stringify(method === 'POST' ? { isTaken: true } : status));
  });
  await once(server.listen(socket), 'listening');
  const events = await restoreSnapshot(new ApiClient({ socket }), 'a.db', { timeoutMs: 0 });
  return events.map(({ code }) => code);
}

test('the outcome is recognized by its code, whatever the wording and the clocks', async () => {
  assert.deepEqual(await restore({ decisions: [{ ...restored, atMs: 6 }] }), ['snapshot.restored']);
  await assert.rejects(restore({ decisions: [{ ...failed, atMs: 6 }] }), { code: 'REGENT_NOT_DONE', message: 'the share is full' });
});

test('waiting ends at the deadline, and when the daemon restarts', async () => {
  await assert.rejects(restore({}), { code: 'REGENT_TIMEOUT' });
  await assert.rejects(restore({ pid: 2 }), { code: 'REGENT_NOT_DONE', message: /restarted/ });
});
