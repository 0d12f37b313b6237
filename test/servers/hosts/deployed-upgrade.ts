/** Deploys an earlier release, and moves it to this checkout: by an upgrade, or by `undeploy` and `deploy`. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { nodeImage } from '../../../src/host/image/image.ts';
import { commandVersion } from '../../../src/host/versions/manifest.ts';
import type { UpgradePlan } from '../../../src/operations/upgrade-plan.ts';
import { hostPaths, unitName } from '../../../src/modes/servers/paths.ts';
import type { FileVersion } from '../../../src/operations/ssh/versions.ts';
import { until } from '../../support/deadline.ts';
import { statusOf } from './operator-checks.ts';
import { prepareRelease, type Release } from './releases.ts';
import type { ClusterSettings, DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';
import { isAlive } from './site/namespace.ts';
import { describeExperience, User } from './site/user.ts';
import { thisCheckout } from './test-host.ts';

/** A restart of one of these kills containers, or stalls the share or the network. */
const disruptiveUnits = /-(containers|share|mesh|containerd|docker)\.service/;

export const smallStore: ClusterSettings = { 'storage-size': '4G' };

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

/** Deploys a release. The cluster's commands are those of the release until a check upgrades it. */
export async function deployRelease(cluster: DeployedCluster, { commit }: Release): Promise<void> {
  cluster.launcher = join(await prepareRelease(commit), 'regent');
  await cluster.deploy();
}

/** Upgrades a deployment on a site's own storage while a user works. The client keeps the URL, the token and the CA that the release gave it. */
export async function checkRollingUpgrade(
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
  await assertUpgraded(cluster);
}

async function assertUpgraded(cluster: DeployedCluster): Promise<void> {
  const { deployment, applied, problems } = await statusOf(cluster);
  assert.deepEqual(
    { versions: deployment.hosts.map(({ report }) => report?.version), image: applied?.image, problems },
    { versions: cluster.site.servers.map(() => commandVersion()), image: nodeImage().tag, problems: [] },
  );
}

const shareOf = ({ name }: DeployedCluster): string => join(hostPaths(name).storage, 'share');

/** Creates files of every kind, and `count` small ones. */
export async function leaveFiles(cluster: DeployedCluster, count: number): Promise<void> {
  const script = `mkdir -p /shared/notebooks/kinds && cd /shared/notebooks/kinds && mkdir empty many private &&
    head -c 3000000 /dev/urandom >random && ln random hard && ln -s random soft && ln -s /missing dangling && mkfifo pipe &&
    truncate -s 20M sparse && echo text >"$(printf 'line\\nbreak \\303\\251')" && echo secret >private/key && chmod 0 private/key &&
    chmod 2750 private && touch -d '2001-02-03 04:05:06.789' old && python3 -c 'import os; os.setxattr("old", "user.origin", b"lab")' &&
    for k in $(seq ${count}); do echo $k >many/$k; done`;
  await asUser(cluster, 0, script);
}

/** Everything about the files of `leaveFiles` that a move keeps. */
export function listFiles(cluster: DeployedCluster): Promise<string> {
  return cluster.site.server(3).host.sh(`cd ${shareOf(cluster)}/notebooks/kinds
    { find . -printf '%p %y %m %U:%G %T@ %l\\n'; find . -type f -printf '%p %n %s\\n' -exec sha256sum {} +; getfattr --dump old; } | sort`);
}

/** Runs a command of this checkout until it has copied some files to CephFS. Then freezes the copy, and interrupts the command. */
export async function interruptCopy(cluster: DeployedCluster, args: readonly string[], meanwhile?: () => Promise<void>): Promise<string> {
  const { site } = cluster;
  const { host } = site.server(1);
  const command = site.workstation.spawn(cluster.argv(...args));
  const output = text(command.stdout);
  const freeze = `pgrep -x rsync && [ -d ${shareOf(cluster)}/notebooks ] && kill -STOP $(pgrep -x rsync)`;
  try {
    await until('the copy runs', async () => !isAlive(command) || (await host.run(['sh', '-c', freeze])).exitCode === 0, 900_000, 300);
    assert.ok(isAlive(command), 'the command ended before the copy');
    await meanwhile?.();
  } finally {
    if (isAlive(command)) process.kill(-Number(command.pid), 'SIGINT');
  }
  return output;
}

/** Moves a running deployment from GlusterFS to CephFS, with one interruption. The client keeps the release's URL, token and CA. */
export async function checkMove(cluster: DeployedCluster, client: JupyterClient, t: Pick<TestContext, 'diagnostic'>): Promise<void> {
  const kernelId = await leaveData(cluster, client);
  await leaveFiles(cluster, 20);
  const files = await listFiles(cluster);

  cluster.launcher = join(thisCheckout, 'regent');
  assert.deepEqual((await statusOf(cluster)).problems, []);
  cluster.configure(smallStore);
  const plan = await interruptCopy(cluster, ['upgrade']);
  t.diagnostic(plan);
  assert.match(plan, /\(restart\)[^]*Jupyter is down for about \d+ minutes/);
  const { exitCode, stdout, stderr } = await cluster.attempt('upgrade');
  t.diagnostic(stdout + stderr);
  assert.equal(exitCode, 0);
  const [, removal = ''] = /on each control host with: (.*)/.exec(stdout) ?? assert.fail('the report does not name the bricks');
  const bricks = `${hostPaths(cluster.name).data}/glusterfs`;
  const left = await cluster.site.onAll(
    `! pgrep -l gluster && cat ${bricks}/brick/data/notebooks/report.txt && ${removal} && [ ! -e ${bricks} ]`,
  );
  assert.deepEqual(left, Array(3).fill('second'));

  assert.equal(await listFiles(cluster), files);
  await assertDataKept(cluster, client, kernelId);
  await client.stopKernel(kernelId);
  await assertUpgraded(cluster);
}

/** Undeploys with the release's command, which keeps the data, and deploys this checkout on it. */
export async function checkRedeploy(cluster: DeployedCluster): Promise<void> {
  await asUser(cluster, 1, 'echo notes >/shared/notebooks/kept.txt; echo home >~/kept.txt; etcdctl put app/key value');
  await cluster.run('undeploy', '--yes');
  cluster.launcher = join(thisCheckout, 'regent');
  await cluster.deploy(smallStore);
  const kept = await asUser(cluster, 2, 'cat /shared/notebooks/kept.txt ~/kept.txt; etcdctl get --print-value-only app/key');
  assert.equal(kept, 'notes\nhome\nvalue\n');
}
