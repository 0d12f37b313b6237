/** Deploys an earlier release, and upgrades it to this checkout while a user works. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { nodeImage } from '../../../src/provision/image/image.ts';
import { commandVersion } from '../../../src/provision/versions/manifest.ts';
import type { UpgradePlan } from '../../../src/targets/operations/upgrade-plan.ts';
import { unitName } from '../../../src/targets/servers/paths.ts';
import type { FileVersion } from '../../../src/targets/ssh/versions.ts';
import { isFullRun } from '../../support/extent.ts';
import { statusOf } from './operator-checks.ts';
import { prepareRelease } from './releases.ts';
import { DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';
import type { Site } from './site/site.ts';
import { describeExperience, User } from './site/user.ts';
import { thisCheckout } from './test-host.ts';

const commits = { '0.3.0': '27ab5502', '0.4.0': '48c385b3' } as const;
export type Release = keyof typeof commits;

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

async function assertDataKept(cluster: DeployedCluster, client: JupyterClient, kernelId: string, release: Release): Promise<void> {
  assert.equal(await client.read('report.txt'), 'second');
  assert.equal(await asUser(cluster, 2, 'cat ~/kept.txt; etcdctl get --print-value-only app/key'), 'home\nvalue\n');
  assert.match(await client.runInKernel(kernelId, 'print("rate", rates["a"] + 1)'), /rate 42/);
  // That release kept no earlier versions.
  if (release === '0.3.0') return;
  const { versions } = JSON.parse(await cluster.run('versions', 'list', 'report.txt', '--json')) as { versions: readonly FileVersion[] };
  await cluster.run('versions', 'restore', 'report.txt', versions.at(-1)?.id ?? '', '--to', 'earlier.txt');
  assert.equal(await client.read('earlier.txt'), 'first');
}

/** The client keeps the URL, the token and the CA that the release gave it. */
export async function checkUpgradeFrom(release: Release, site: Site, t: TestContext): Promise<void> {
  const cluster = new DeployedCluster(site);
  const timed = async <T>(what: string, work: Promise<T>): Promise<T> => {
    const startMs = performance.now();
    return await work.finally(() => t.diagnostic(`${what}: ${Math.round((performance.now() - startMs) / 1000)} s`));
  };
  const disruptive = async (): Promise<readonly string[]> => (await cluster.instances()).filter((line) => disruptiveUnits.test(line));
  try {
    cluster.launcher = join(await prepareRelease(commits[release]), 'regent');
    await timed(`deploy of ${release}`, cluster.deploy());
    await using client = await cluster.client({ slowdown: 4 });
    const kernelId = await leaveData(cluster, client);
    const before = await disruptive();
    assert.match(before.join('\n'), /host3 .*containers\.service/);

    cluster.launcher = join(thisCheckout, 'regent');
    const experience = await new User(site, client).worksDuring(async () => {
      const { strategy, from, to, notes } = JSON.parse(await timed('upgrade', cluster.run('upgrade', '--json'))) as UpgradePlan;
      assert.deepEqual([strategy, from?.split('-')[0], to], ['rolling', release, commandVersion()]);
      assert.match(notes.join('\n'), /share-cache stays off/);
    });
    t.diagnostic(describeExperience(experience));
    assert.deepEqual(experience.failures, []);

    await assertDataKept(cluster, client, kernelId, release);
    assert.deepEqual(await disruptive(), before);
    for (const { host } of site.servers)
      assert.match(await host.sh(`systemctl cat ${unitName(cluster.name, 'share')}`), / --entry-timeout=0 /, 'the share has no cache');
    const { deployment, applied, problems } = await statusOf(cluster);
    assert.deepEqual(
      { versions: deployment.hosts.map(({ report }) => report?.version), image: applied?.image, problems },
      { versions: site.servers.map(() => commandVersion()), image: nodeImage().tag, problems: [] },
    );
    if (isFullRun) await cluster.verify();
  } catch (error) {
    process.stderr.write(await cluster.journals(300));
    throw error;
  }
}
