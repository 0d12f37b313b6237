// @tags linux
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiClient } from '../../../src/api/client.ts';
import { fakeDaemon } from '../cli/fake-daemon.ts';

test('the client infers the tags that a daemon of 0.8.0 does not report, and keeps those of a later one', async (t) => {
  let reply: object = {
    state: 'serving.session.subscribed; serving.membership.whole; serving.maintenance.crowded',
    containers: [{ state: 'alive.member.follower' }, { state: 'condemned.waiting' }],
  };
  const api = new ApiClient({ socket: await fakeDaemon(t, { '/v1/status': () => ({ decisions: [], ...reply }) }) });
  const { tags, containers } = await api.status();
  assert.deepEqual(tags, ['managing', 'subscribed', 'membershipComplete', 'unbalanced']);
  assert.deepEqual(
    containers.map((container) => container.tags),
    [['member'], []],
  );
  reply = { state: 'paused.awaitingResume', tags: ['paused'], containers: [] };
  assert.deepEqual((await api.status()).tags, ['paused']);
});
