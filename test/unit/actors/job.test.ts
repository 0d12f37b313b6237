import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createActor, toPromise } from 'xstate';
import { defineJobActors } from '../../../src/actors/job.actors.ts';
import { Ledger } from '../../../src/domain/jobs/ledger.ts';

test('waiting for work stops polling the containers when it ends', async () => {
  let polls = 0;
  const store = { nowMs: () => 0, poll: async () => (polls++, { reports: new Map(), freeBytes: null }) };
  const { awaitWork } = defineJobActors(store, { holdsLease: () => true }, () => setImmediate());
  const runs = [{ status: 'running', taskId: 'a', key: 'k' }, { status: 'queued' }];
  const ledger = new Ledger({ head: 1, renames: [] }, [{ nextMs: null, runs }]);
  const waiting = createActor(awaitWork, { input: { ledger, hosts: [{ taskId: 'a', accepts: true }] } }).start();
  await toPromise(waiting);
  const atEnd = polls;
  for (let turn = 0; turn < 10; turn += 1) await setImmediate();
  assert.equal(polls, atEnd);
});
