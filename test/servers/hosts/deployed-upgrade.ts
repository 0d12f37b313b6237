/** Deploys an earlier release, and moves it to this checkout: by an upgrade while a user works, or by `undeploy` and `deploy`. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { nodeImage } from '../../../src/host/image/image.ts';
import { commandVersion } from '../../../src/host/versions/manifest.ts';
import type { UpgradePlan } from '../../../src/operations/upgrade-plan.ts';
import { unitName } from '../../../src/modes/servers/paths.ts';
import type { FileVersion } from '../../../src/operations/ssh/versions.ts';
import { statusOf } from './operator-checks.ts';
import { prepareRelease, type Release } from './releases.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';
import { describeExperience, User } from './site/user.ts';
import { thisCheckout } from './test-host.ts';

/** A restart of one of these kills containers, or stalls the share or the network. */
const disruptiveUnits = /-(containers|share|mesh|glusterd|containerd|docker)\.service/;

const asUser = (cluster: DeployedCluster, k: number, script: string): Promise<string> =>
  cluster.run('ssh', `${cluster.name}-${k}`, '--', script);

/** Resolves to the id of a kernel with saved variables. */
async function leaveData(cluster: DeployedCluster, client: JupyterClient): Promise<string> {
  for (const content of ['first', 'second']) await client.save('report.txt', content);
  await asUser(cluster, 1, 'echo home >~/kept.txt; etcdctl put app/key value');
  const path = 'work.ipynb';
  const session = await client.request('POST', '/api/sessions', { path, name: path, type: 'notebook', kernel: { name: 'python3' } });
  const { kernel } = JSON.parse(String(session)) as { kernel: { id: string } };
  assert.doesNotMatch(await client.runInKernel(kernel.id, '%load_ext regent\nrates = {"a": 41}'), /Error/);
  return kernel.id;
}

async function assertDataKept(cluster: DeployedCluster, client: JupyterClient, kernelId: string): Promise<void> {
  assert.equal(await client.read('report.txt'), 'second');
  assert.equal(await asUser(cluster, 2, 'cat ~/kept.txt; etcdctl get --print-value-only app/key'), 'home\nvalue\n');
  assert.match(await client.runInKernel(kernelId, 'print("rate", rates["a"] + 1)'), /rate 42/);
  const { versions } = JSON.parse(await cluster.run('versions', 'list', 'report.txt', '--json')) as { versions: readonly FileVersion[] };
  await cluster.run('versions', 'restore', 'report.txt', versions.at(-1)?.id ?? '', '--to', 'earlier.txt');
  assert.equal(await client.read('earlier.txt'), 'first');
}

/** Deploys a release. The cluster's commands are those of the release until `checkUpgrade` or `checkRedeploy`. */
export async function deployRelease(cluster: DeployedCluster, { commit }: Release): Promise<void> {
  cluster.launcher = join(await prepareRelease(commit), 'regent');
  await cluster.deploy();
}

/** Upgrades while a user works. The client keeps the URL, the token and the CA that the release gave it. */
export async function checkUpgrade(
  cluster: DeployedCluster,
  client: JupyterClient,
  release: Release,
  t: Pick<TestContext, 'diagnostic'>,
): Promise<void> {
  const { site } = cluster;
  const disruptive = async (): Promise<readonly string[]> => (await cluster.instances()).filter((line) => disruptiveUnits.test(line));
  const kernelId = await leaveData(cluster, client);
  const before = await disruptive();
  assert.match(before.join('\n'), /host3 .*containers\.service/);

  cluster.launcher = join(thisCheckout, 'regent');
  const experience = await new User(site, client).worksDuring(async () => {
    const { strategy, from, to } = JSON.parse(await cluster.run('upgrade', '--json')) as UpgradePlan;
    assert.deepEqual([strategy, from?.split('-')[0], to], ['rolling', release.version, commandVersion()]);
  });
  t.diagnostic(describeExperience(experience));
  // A move of the floating address closes all connections, so it is the most likely cause of a failure.
  const units = ['keepalived', 'gateway-check'].map((unit) => `--unit=${unitName(cluster.name, unit)}`).join(' ');
  const moves = await site.onAll(`journalctl --utc ${units} | sed -n '/not eligible/p; /MASTER STATE/p'`);
  assert.deepEqual(experience.failures, [], [...experience.failures, ...moves].join('\n'));

  await assertDataKept(cluster, client, kernelId);
  await client.stopKernel(kernelId);
  assert.deepEqual(await disruptive(), before);
  for (const unit of await site.onAll(`systemctl cat ${unitName(cluster.name, 'share')}`))
    assert.doesNotMatch(unit, / --entry-timeout=0 /, 'the share keeps its cache');
  const { deployment, applied, problems } = await statusOf(cluster);
  assert.deepEqual(
    { versions: deployment.hosts.map(({ report }) => report?.version), image: applied?.image, problems },
    { versions: site.servers.map(() => commandVersion()), image: nodeImage().tag, problems: [] },
  );
}

/** Undeploys with the release's command, which keeps the data, and deploys this checkout on it. */
export async function checkRedeploy(cluster: DeployedCluster): Promise<void> {
  await asUser(cluster, 1, 'echo notes >/shared/notebooks/kept.txt; echo home >~/kept.txt; etcdctl put app/key value');
  await cluster.run('undeploy', '--yes');
  cluster.launcher = join(thisCheckout, 'regent');
  await cluster.deploy();
  const kept = await asUser(cluster, 2, 'cat /shared/notebooks/kept.txt ~/kept.txt; etcdctl get --print-value-only app/key');
  assert.equal(kept, 'notes\nhome\nvalue\n');
}
