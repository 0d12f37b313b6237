import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { watchReports } from '../../../../src/adapters/ssh/reports.ts';
import { until } from '../../../support/deadline.ts';
import { node, scriptedPool } from './scripted-pool.ts';

test("the supervisor's lines become events, and malformed ones are dropped", async () => {
  const { pool, follows, calls } = scriptedPool();
  const events: unknown[] = [];
  const watch = watchReports(pool, node, (event) => events.push(event));
  await setImmediate();
  const { onLine } = follows.find(({ name }) => name.startsWith('follow-reports')) ?? assert.fail();
  for (const line of [
    '{',
    'kernel {"kernelOf":1}',
    'kernel {"kernelOf":"a\\n","outOfMemory":true}',
    'kernel {"kernelOf":"b","outOfMemory":1}',
    'kernel {"stopped":"c\\n","diskFilledBy":"/tmp/\\u001b","deletedMib":900,"freeMib":5}',
    'kernel {"stopped":"c","diskFilledBy":"/tmp/x","deletedMib":"900","freeMib":5}',
  ])
    onLine(line);
  onLine('{"service":"etcd","wanted":true}');
  assert.deepEqual(events, [
    { kind: 'kernelEnded', notebook: 'a?', outOfMemory: true },
    { kind: 'kernelEnded', notebook: 'b', outOfMemory: null },
    { kind: 'diskFilled', path: '/tmp/?', stopped: 'c?', deletedMib: 900, freeMib: 5 },
    { kind: 'died', service: 'etcd', isRequested: false },
  ]);
  watch.stop();
  assert.equal(calls.length, follows.length);
});

test('a watch that is stopped before it connects follows nothing', async () => {
  const { pool, follows } = scriptedPool();
  watchReports(pool, node, () => assert.fail()).stop();
  await setImmediate();
  assert.deepEqual(follows, []);
});

test('a list of kernels becomes an event, and any other line is dropped', async () => {
  const { pool, follows } = scriptedPool();
  const events: unknown[] = [];
  watchReports(pool, node, (event) => events.push(event));
  await setImmediate();
  const { onLine } = follows.find(({ name }) => name === 'kernels follow') ?? assert.fail();
  for (const line of ['{', '{"kernels":[]}']) onLine(line);
  assert.deepEqual(events, [{ kind: 'kernels', kernels: [] }]);
});

test("a broken connection is reported, after etcd's death if its port is refused, unless the watch was stopped", async (t) => {
  const disconnected = { kind: 'disconnected', why: 'broken' };
  t.mock.method(performance, 'now', () => 0);
  const connects = t.mock.method(Socket.prototype, 'connect');
  for (const [code, isStopped, expected] of [
    ['ECONNREFUSED', false, [{ kind: 'died', service: 'etcd', isRequested: false }, disconnected]],
    ['EHOSTUNREACH', false, [disconnected]],
    ['ECONNREFUSED', true, []],
  ] as const) {
    let isProbed = false;
    connects.mock.mockImplementation(function (this: Socket) {
      return this.destroy(Object.assign(new Error(code), { code })).on('close', () => (isProbed = true));
    });
    const { pool, follows } = scriptedPool();
    const events: unknown[] = [];
    const watch = watchReports(pool, node, (event) => events.push(event));
    await setImmediate();
    for (const { onEnd } of follows) onEnd('broken');
    if (isStopped) watch.stop();
    await until("etcd's port is probed", () => isProbed);
    assert.deepEqual(events, expected);
  }
});
