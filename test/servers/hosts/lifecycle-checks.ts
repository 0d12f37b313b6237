/** An interrupted `deploy`, a host's power cut and `undeploy`, for a new and for an upgraded deployment. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { shareMount } from '../../../src/modes/servers/parts/host-storage.ts';
import { hostPaths, unitName } from '../../../src/modes/servers/paths.ts';
import { until } from '../../support/deadline.ts';
import { historyOf } from './failover-checks.ts';
import { checkPowerCutReplay } from './incident-checks.ts';
import { checkWithHostDown } from './operator-checks.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { JupyterClient } from './site/jupyter-client.ts';
import { isAlive } from './site/namespace.ts';
import type { Server, Site } from './site/site.ts';
import { describeExperience, type User } from './site/user.ts';
import { arrangeWorstHost } from './site/worst-host.ts';

/** What `undeploy` must restore. Debian packages, the data and the Ceph that reads it stay. */
const configuration = `ip -4 -brief address | sed 's/@[^ ]* */ /'; ip -4 route; nft --stateless list ruleset | grep -iE 'regent|cali' || true
  ss -Hltun | awk '{ print $1, $5 }' | sort; findmnt --raw --output TARGET | grep regent || true
  systemctl list-unit-files --no-legend --state=enabled | awk '{ print $1 }'; find /etc /opt /usr/local -name '*regent*'
  ps -eo comm= | grep -E 'etcd|^loader$|docker|containerd|java|node|MainThread|mesos|calico|python|^regent-|wireguard|keepalived' || true`;

export const readConfiguration = (site: Site): Promise<readonly string[]> => site.onAll(configuration);

/** Kills `deploy` and its SSH clients as soon as the unit runs on the server. */
export async function interruptDeploy(cluster: DeployedCluster, { host }: Server, unit: string): Promise<void> {
  const deploy = cluster.site.workstation.spawn(cluster.argv('deploy', '--yes', '--quiet'));
  deploy.stdout.resume();
  const hasStarted = (): boolean => readdirSync(host.path('/run/systemd/units')).includes(`invocation:${unitName(cluster.name, unit)}`);
  try {
    await until(`${unit} starts`, () => hasStarted() || !isAlive(deploy), 600_000, 100);
    assert.ok(isAlive(deploy), `deploy exited before ${unit} started`);
  } finally {
    if (deploy.pid !== undefined && isAlive(deploy)) process.kill(-deploy.pid, 'SIGKILL');
  }
}

/** Cuts the power of the host with every leading role while the user works, and boots it again. */
export async function checkPowerCut(cluster: DeployedCluster, client: JupyterClient, user: User, t: TestContext): Promise<void> {
  const worst = await arrangeWorstHost(cluster);
  const earlier = await historyOf(cluster);
  const experience = await user.worksDuring(async () => {
    await cluster.site.cut(worst);
    try {
      await user.saved();
      await cluster.healthy();
      await client.assertCellRuns();
      await checkWithHostDown(cluster, worst);
    } finally {
      await worst.host.boot();
    }
    await cluster.redundant();
  });
  t.diagnostic(describeExperience(experience));
  assert.ok(experience.jupyters.size >= 2, 'the watch saw Jupyter move');
  const history = await historyOf(cluster);
  t.diagnostic(await cluster.run('history'));
  assert.deepEqual(history.slice(0, earlier.length), earlier, 'the standby has the history of the lost daemon');
  assert.partialDeepStrictEqual(history[earlier.length], { kind: 'failover', from: { agent: worst.name }, isLowerBound: true });
  await checkPowerCutReplay(cluster, earlier.length);
  await cluster.verify();
}

/** Cuts the power of all hosts just after a write to etcd. Their disks lose everything that was not synced. */
export async function checkTotalPowerCut(cluster: DeployedCluster): Promise<void> {
  const { site, name } = cluster;
  await cluster.run('ssh', `${name}-1`, '--', 'for k in $(seq 20); do etcdctl put power-cut/$k kept || exit; done');
  await site.cut(...site.servers);
  await Promise.all(site.servers.map(({ host }) => host.boot()));
  await cluster.redundant();
  const values = await cluster.run('ssh', `${name}-1`, '--', 'etcdctl get --prefix power-cut/ --print-value-only');
  assert.equal(values.match(/kept/g)?.length, 20);
}

/** Undeploys, and checks that only the data stays. @param bare the hosts' configuration before the first `deploy` */
export async function checkUndeploy(cluster: DeployedCluster, bare: readonly string[]): Promise<void> {
  await cluster.site.server(1).host.sh(`echo 'kept by undeploy' >${shareMount(hostPaths(cluster.name))}/undeployed.txt`);
  await cluster.run('undeploy', '--yes');
  const { install } = hostPaths(cluster.name);
  const left = await readConfiguration(cluster.site);
  assert.deepEqual(
    left.map((configuration) => configuration.replace(`${install}\n`, '')),
    bare,
  );
  for (const kept of await cluster.site.onAll(`cd ${install}; echo * */*`)) assert.match(kept, /^engines( engines\/ceph-\w+)+\n$/);
  assert.deepEqual(await cluster.site.onAll(`find ${hostPaths(cluster.name).data}/mounts -path '*/etcd-members/*'`), ['', '', '']);
  const block = `${hostPaths(cluster.name).data}/ceph/osd/block`;
  // A store is one file, in which a small file's content is contiguous.
  const stores = await cluster.site.onAll(`grep -lF 'kept by undeploy' ${block}`);
  assert.deepEqual(stores, Array(3).fill(`${block}\n`));
}
