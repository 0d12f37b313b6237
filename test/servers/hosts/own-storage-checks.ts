/** The share test of `doctor` and `deploy`, over SSH. */
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import type { Finding } from '../../../src/host/checks/result.ts';
import { assertFails } from './operator-checks.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import { sharedFolder } from './test-host.ts';

export const storage: string = dirname(sharedFolder);

/** The status and the id of each finding of `doctor` about the share. */
export async function shareFindings(cluster: DeployedCluster): Promise<readonly string[]> {
  const { checks } = JSON.parse((await cluster.attempt('doctor', '--json')).stdout) as { checks: readonly Finding[] };
  assert.partialDeepStrictEqual(checks[0], { id: 'preflight', status: 'ok' }, JSON.stringify(checks));
  return checks.filter(({ id }) => id.startsWith('share')).map(({ status, id }) => `${status} ${id}`);
}

/** Needs bare servers, and leaves them so. */
export async function checkNewShareIsTested(cluster: DeployedCluster): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  cluster.configure({ storage });
  cleanup.defer(() => cluster.configure({ storage: undefined }));
  assert.deepEqual(await shareFindings(cluster), ['ok share']);

  const { host, address } = cluster.site.server(3);
  await host.sh(`mount -t tmpfs other ${sharedFolder}`);
  cleanup.defer(async () => {
    await host.sh(`umount ${sharedFolder}`);
  });
  const refusal = new RegExp(`do not share one file system \\(${address}: .*Mount the same.*--skip-share-test`, 's');
  await assertFails(cluster, ['deploy', '--yes', '--force'], 3, refusal);
  assert.match(await cluster.run('deploy', '--dry-run', '--skip-share-test'), /as a control host/);
  assert.deepEqual(await cluster.site.onAll(`find /etc /opt ${sharedFolder} -name '*regent*'`), ['', '', '']);
}
