import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { createActor, createMachine } from 'xstate';
import { attachInspector } from '#inspector/attach.ts';
import { openViewer, realClock } from './parts.ts';

test('new tokens revoke the old ones with their cookies and viewers, and new secrets are redacted', async (t) => {
  const inspector = attachInspector({
    clock: realClock,
    run: 'run',
    title: 'test',
    source: 'test',
    token: 'initial-view-value',
    control: { token: 'initial-control-value', schemas: {} },
    secrets: [],
    pageFolder: null,
    onTrouble: (message) => assert.fail(message),
  });
  t.after(() => inspector.close());
  inspector.setTokens('second-view-value', 'second-control-value');
  const host = `127.0.0.1:${(await inspector.serve('127.0.0.1', 0))?.port}`;
  const get = (path: string, headers = {}): Promise<Response> =>
    fetch(`http://${host}${path}`, { redirect: 'manual', headers: { ...headers, connection: 'close' } });
  assert.equal((await get('/?token=initial-view-value')).status, 401);
  const cookie = (await get('/?token=second-view-value')).headers.get('set-cookie')?.split(';')[0] ?? '';
  const { socket } = await openViewer(`ws://${host}/feed`, { cookie });

  inspector.setTokens('third-view-value', 'third-control-value');
  inspector.addSecrets(['added-later-value']);
  await once(socket, 'close');
  assert.equal((await get('/recording', { cookie })).status, 401);
  for (const old of ['second-view-value', 'second-control-value']) assert.equal((await get(`/?token=${old}`)).status, 401);
  assert.equal((await get('/?token=third-control-value')).status, 303);

  const context = { note: 'saw added-later-value third-view-value third-control-value initial-view-value' };
  createActor(createMachine({ context }), { inspect: inspector.inspect }).start();
  assert.match(await (await get('/recording', { authorization: 'Bearer third-view-value' })).text(), /saw( \[redacted\]){4}/);
});
