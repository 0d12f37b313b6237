import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RosterVersions } from '../../../src/actors/kernel.actors.ts';
import type { ClusterStore, StoredCluster } from '../../../src/ports/cluster-store.ts';

const roster = { placement: 'leader', hosts: [] } as const;
const store = { load: () => Promise.resolve({ generation: '104' } as StoredCluster) } as ClusterStore;

test("rosters carry the daemon's generation and a counter", async () => {
  const versions = new RosterVersions(store);
  await versions.store.load();
  assert.deepEqual([versions.stamp(roster).version.join(), versions.stamp(roster).version.join()], ['104,1', '104,2']);
});
