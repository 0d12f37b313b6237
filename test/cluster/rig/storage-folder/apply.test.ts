/** What `apply` refuses before it changes anything. The cluster has only its files, and no process. */
import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { readSettings } from '../../../../src/domain/settings.ts';
import { localRequest } from '../../../../src/modes/local/access/change-request.ts';
import { writeConfig } from '../../../../src/modes/local/access/cluster-files.ts';
import { clusterPaths, writeDescription } from '../../../../src/modes/local/description.ts';
import { removeFolder } from '../../../../src/modes/local/host/mounts.ts';
import { writeSavedSettings } from '../../../../src/modes/local/settings/saved-settings.ts';
import { planCluster } from '../../../../src/modes/local/settings/settings.ts';
import { shareOf } from '../../../../src/modes/local/share/share.ts';
import type { Cluster } from '../../../../src/operations/target.ts';
import { createOutput } from '../../../../src/util/output.ts';
import { clusterName } from '../../../support/cluster-name.ts';
import { ci } from '../../../support/tags.ts';
import { trial } from '../../../unit/modes/local/trial.ts';

const name = clusterName('sa');
const paths = clusterPaths(name);
const storage = mkdtempSync('/var/tmp/regent-test-');
const notify = join(storage, 'notify.yaml');
const status = { size: 3, applied: { image: trial.imageTag, cpus: 0.5, memMib: 900, logLevel: 'info' } };

function apply(options: Record<string, unknown>): ReturnType<typeof localRequest> {
  const api = { status: () => Promise.resolve(status), call: () => Promise.resolve({ rolloutId: null }) };
  const cluster = { name, api } as unknown as Cluster;
  return localRequest(cluster, { ...options, dryRun: true }, createOutput({ json: false, quiet: true, redraw: false }));
}

before(() => {
  const cluster = planCluster({ ...trial, name, storage: { given: storage, path: storage, mountPoint: '/' } });
  shareOf(cluster).claim();
  writeDescription(cluster);
  const settings = { storage, notify, inspect: '127.0.0.1:8899' };
  writeSavedSettings(paths, { settings, addresses: {}, imageInputs: {} });
  writeConfig(name, readSettings([{ place: String, values: { ...settings, name } }]));
});
after(() => Promise.all([storage, paths.run, paths.state].map(removeFolder)));

test('apply refuses a file in the share, which notebooks could read or change', ci, async () => {
  const file = join(storage, 'share/notebooks/file');
  writeFileSync(file, 'log-level: info\n', { mode: 0o600 });
  for (const key of ['notify', 'requirements', 'backupRepository', 'backupPasswordFile', 'config'])
    await assert.rejects(apply({ [key]: file }), { message: /^storage: .* which notebooks could then read or change/ }, key);
});

test('apply checks a named file even if its path is unchanged', async () => {
  writeFileSync(notify, 'webhook:\n  url: https://hooks.example.org/a\n', { mode: 0o600 });
  assert.deepEqual((await apply({ notify })).hostChanges, []);
  writeFileSync(notify, 'webhook:\n\turl: https://hooks.example.org/a\n');
  await assert.rejects(apply({ notify }), /line 2 is indented with a tab/);
  assert.equal((await apply({ egress: 'none', allowControl: false })).change.egress, 'none');
});
