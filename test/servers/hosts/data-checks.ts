/** Data folders on a deployment. */
import assert from 'node:assert/strict';
import { until } from '../../support/deadline.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';

/** Adds two folders, which stay in the deployment so that later failovers and `undeploy` run with them. */
export async function checkDataFolders(cluster: DeployedCluster, client: JupyterClient): Promise<void> {
  const { site } = cluster;
  const { host } = site.server(3);
  await site.onAll('umask 022; mkdir /srv/datasets /srv/results; echo 1,2 > /srv/datasets/a.csv; chown 41234:41234 /srv/results');
  await host.sh('mv /srv/datasets /srv/moved');
  cluster.configure({ data: ['/srv/datasets', '/srv/results:rw'] });
  const { stderr } = await cluster.attempt('deploy', '--yes');
  await host.sh('mv /srv/moved /srv/datasets');
  assert.match(stderr, /\.13: data: the folder "\/srv\/datasets" does not exist/);

  assert.deepEqual((await cluster.deploy()).restarted, []);
  // Each container creates its links shortly after the mounts appear.
  const wait = 'for _ in $(seq 200); do [ -d /srv/datasets -a -d /srv/results ] || sleep 0.2; done';
  const copy = `${wait}; cp /srv/datasets/a.csv /srv/results/ && ! touch /srv/datasets/new`;
  const everywhere = `print([subprocess.call(["ssh", f"${cluster.name}-{k}", "${copy}"], stderr=subprocess.DEVNULL) for k in range(3)])`;
  assert.equal(await client.runCell(`import subprocess; ${everywhere}`), '[0, 0, 0]\n');
  assert.equal(await client.read('Data%20folders/srv/datasets/a.csv'), '1,2\n');
  await checkDataIsKept(cluster);
  // Mesos deletes its sandboxes and root file systems recursively, so the agent must see no view below them.
  for (const targets of await site.onAll('findmnt --raw --noheadings --output TARGET | grep /srv/results'))
    assert.equal(targets.trim(), `/var/lib/regent-${cluster.name}/mounts/storage/data/srv/results`);

  await host.sh('mv /srv/datasets /srv/moved');
  const isNamed = async (): Promise<boolean> =>
    (await cluster.attempt('status')).stdout.includes('on host3, the data folder "/srv/datasets"');
  await until('status names the folder', isNamed, 30_000, 500);
  await host.sh('mv /srv/moved /srv/datasets');
  assert.match(await cluster.run('status'), /^Data +\/srv\/datasets, \/srv\/results:rw$/m);
  await site.onAll('sync --file-system /srv');
}

/** Asserts that each host has the files of `checkDataFolders`, if that has run. */
export async function checkDataIsKept({ site }: DeployedCluster): Promise<void> {
  const script =
    '[ -d /srv/results ] || exit 0; cmp /srv/datasets/a.csv /srv/results/a.csv && [ "$(stat -c %u /srv/results/a.csv)" = 41234 ]';
  await site.onAll(script);
}
