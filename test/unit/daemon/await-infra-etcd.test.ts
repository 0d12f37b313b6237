import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { awaitInfraEtcd } from '../../../src/daemon/features/await-infra-etcd.ts';
import { until, within } from '../../support/deadline.ts';

test('a deployed daemon logs once that it waits for the infra etcd, and continues when any member listens', async (t) => {
  const members = [createServer(), createServer()];
  t.after(() => members.forEach((member) => member.close()));
  await Promise.all(members.map((member) => once(member.listen(0, '127.0.0.1'), 'listening')));
  const ports = members.map((member) => (member.address() as AddressInfo).port);
  await Promise.all(members.map((member) => once(member.close(), 'close')));
  const write = t.mock.method(process.stderr, 'write', () => true);

  let hasContinued = false;
  const waiting = awaitInfraEtcd(ports.map((port) => `https://127.0.0.1:${port}`)).then(() => (hasContinued = true));
  await until('it reports the wait', () => write.mock.callCount() > 0);
  assert.equal(hasContinued, false);
  members[1]?.listen(ports[1], '127.0.0.1');
  await within('it continues', waiting);
  assert.equal(write.mock.callCount(), 1);
  assert.match(String(write.mock.calls[0]?.arguments[0]), /waiting for the infra etcd at https:/);
});
