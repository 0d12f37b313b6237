/** The calls that the actors make to the store, and their order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defineStoreActors } from '../../../src/actors/store.actors.ts';
import type { ClusterStore } from '../../../src/ports/cluster-store.ts';
import { ask, recordingPort } from './actors.ts';

test('a write that the store rejects fails the actor', async () => {
  const { port } = recordingPort<ClusterStore>({ saveFrameworkId: () => Promise.reject(new Error('deposed')) });
  await assert.rejects(ask(defineStoreActors(port).saveFrameworkId, { frameworkId: 'F-1' }), /deposed/);
});
