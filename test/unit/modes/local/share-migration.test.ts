import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { LocalCluster } from '../../../../src/modes/local/description.ts';
import { requireRoomToMigrate } from '../../../../src/modes/local/share/migration.ts';

test('the share does not move to a disk that holds other files, which a purge would delete', async () => {
  using state = mkdtempDisposableSync(join(tmpdir(), 'regent-test-'));
  mkdirSync(join(state.path, 'storage/lost+found'), { recursive: true });
  writeFileSync(join(state.path, 'storage/photos.tar'), '');
  const cluster = { stateDir: state.path, agents: [] } as unknown as LocalCluster;
  await assert.rejects(requireRoomToMigrate(cluster), /because that folder contains "photos.tar"/);
});
