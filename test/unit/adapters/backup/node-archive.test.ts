import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { archiveFromNode } from '../../../../src/adapters/backup/node-archive.ts';
import { exit, keyPair, ScriptedServer } from '../ssh/scripted-server.ts';

for (const [reason, code] of [
  ['the packages changed while they were read', 'REGENT_BACKUP_STALE_FILE'],
  ['./notebooks/a: Cannot open: Stale file handle', 'REGENT_BACKUP_STALE_FILE'],
  ['the shared storage is not mounted', 'REGENT_BACKUP_INCOMPLETE'],
])
  test(`an archive that ends with "${reason}" fails with ${code}`, async (t) => {
    const server = await ScriptedServer.start(t);
    server.handle = (channel) => exit(channel, 1, 'part of an archive', `${reason}\n`);
    const ssh = { host: '127.0.0.1', port: server.port, username: 'root', privateKeys: [keyPair.privateKey], fingerprint: null };
    await assert.rejects(buffer(archiveFromNode(ssh, 'key', t.signal, assert.fail)), { code });
  });
