// @tags ci linux
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { readReplica } from '../../../../src/storage/ceph/health.ts';
import { socketFile, type CephHost } from '../../../../src/storage/ceph/host.ts';

const states = { mon: 'peon', osd: 'active', mds: 'up:standby' } as const;

test('a replica on a busy host is online, and one whose store has exited or hangs is not', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'regent-ceph-'));
  const host = { folders: { run: folder.path } } as CephHost;
  await using servers = new AsyncDisposableStack();
  let isHanging = false;
  const serve = (kind: keyof typeof states) => {
    const server = createServer((socket) =>
      socket
        .on('error', () => undefined)
        .once('data', (request) => {
          const reply = { state: request.includes('pgid') ? 'active+clean' : states[kind] };
          if (!isHanging) setTimeout(() => socket.end(`\0\0\0\0${JSON.stringify(reply)}`), 200);
        }),
    );
    return once(servers.use(server.listen(socketFile(host, kind))), 'listening');
  };
  await Promise.all([serve('mon'), serve('mds')]);
  assert.equal((await readReplica(host)).isOnline, false);
  await serve('osd');
  assert.deepEqual(await readReplica(host), { isOnline: true, pendingHeals: 0 });

  isHanging = true;
  const reading = readReplica(host);
  const first = await Promise.race([reading, delay(4_000, 'the metrics have given up', { ref: false })]);
  assert.deepEqual(first, { isOnline: false, pendingHeals: 0 });
});
