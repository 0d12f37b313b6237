/** Requested backups between the API and the statechart, on a daemon whose infra etcd does not answer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { historyIn } from '../../../../src/daemon/backup/history.ts';
import type { DaemonContext } from '../../../../src/daemon/context.ts';
import { backups } from '../../../../src/daemon/features/backups.ts';
import { RegentError } from '../../../../src/domain/errors.ts';

const repository = { location: 'sftp:nas:b', password: 'correct horse', variables: {} };

async function standby() {
  const hooks: Record<string, (...args: unknown[]) => unknown> = {};
  const hook = (name: string) => (given: never) => (hooks[name] = given);
  const inspected: string[] = [];
  await backups({
    settings: { backupKeep: 14 },
    store: { secret: () => new Promise(() => undefined) },
    inspector: { inspect: (event: { event?: object }) => inspected.push(inspect(event.event, { depth: 5 })) },
    api: { handle: () => undefined, stream: (_: unknown, handler: never) => hook('backup')(handler) },
    ...Object.fromEntries(['onActive', 'beforeStop', 'onStop', 'extendStatus'].map((name) => [name, hook(name)])),
  } as unknown as DaemonContext);
  const request = (signal = new AbortController().signal) =>
    hooks['backup']?.({ repository }, { signal, send: () => undefined, client: null }) as Promise<void>;
  return { hooks, request, inspected };
}

test('a standby refuses a backup', async () => {
  const { hooks, request } = await standby();
  await assert.rejects(request(), { code: 'REGENT_NOT_NOW' });
  await hooks['beforeStop']?.();
});

test('a waiting request ends with its client or its daemon, and the inspector never sees its password', async () => {
  const { hooks, request, inspected } = await standby();
  hooks['onActive']?.();
  const client = new AbortController();
  const [left, waiting] = [request(client.signal), request()];
  await new Promise(setImmediate);
  client.abort();
  await assert.rejects(left, { name: 'AbortError' });
  await Promise.all([hooks['beforeStop']?.(), assert.rejects(waiting, { code: 'REGENT_BACKUP_INCOMPLETE' })]);
  assert.match(inspected.join(), /backup\.request.*backup\.withdraw/s);
  assert.doesNotMatch(inspected.join(), /correct horse/);
});

test('a history that is unreadable counts as absent, but one that is unreachable does not', async () => {
  const load = (code: `REGENT_${string}`) =>
    historyIn({ secret: () => Promise.reject(new RegentError(code, 'no')), replaceSecret: assert.fail }).loadHistory();
  assert.equal(await load('REGENT_SECRET_SPOILT'), null);
  await assert.rejects(load('REGENT_STORE_UNREACHABLE'));
});
