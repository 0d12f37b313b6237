/** Stale reads and under-replicated files on a deployment. */
import assert from 'node:assert/strict';
import { glusterLayout } from '../../../src/modes/servers/parts/gluster/layout.ts';
import { hostPaths, unitName } from '../../../src/modes/servers/paths.ts';
import { awaitConnections, awaitFastWrites, restartUnderLock, type ShareHosts } from '../../cluster/rig/stale-reads/cases.ts';
import { statusOf } from './operator-checks.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';
import type { Server } from './site/site.ts';

export function shareHostsOf(cluster: DeployedCluster): ShareHosts {
  const { site, name } = cluster;
  const { share, brick, run } = glusterLayout(hostPaths(name));
  const server = (host: number): Server => site.server(host + 1);
  return {
    share: () => share,
    brick: () => brick,
    spawn: (host, argv) => server(host).host.spawn(argv),
    sh: (host, script) => server(host).host.sh(script),
    async killBrick(host) {
      await server(host).host.sh(`systemctl stop ${unitName(name, 'bricks')}; kill -KILL $(cat ${run}/gluster/vols/share/*.pid)`);
    },
    startBrick: (host) => cluster.systemctl(server(host), 'start', 'bricks'),
    signalHealer: async (host, signal) => {
      await server(host).host.sh(`kill -${signal} $(cat ${run}/gluster/shd/share/*.pid)`);
    },
    partition: (one, other) => site.network.partition(server(one).name, server(other).name),
    reconnect: () => site.network.heal(),
    cutPower: (host) => site.cut(server(host)),
    boot: (host) => server(host).host.boot(),
  };
}

/** Checks that a brick's restart under SQLite's lock causes no stale read, and that `status` reports the connection. */
export async function checkRestartUnderLock(cluster: DeployedCluster): Promise<void> {
  const hosts = shareHostsOf(cluster);
  // An upgrade leaves the earlier release's client running.
  if ((await statusOf(cluster)).deployment.hosts[0]?.report?.hasOutdatedMount === true)
    await cluster.systemctl(cluster.site.server(1), 'restart', 'share');
  await awaitConnections(hosts);
  await awaitFastWrites(hosts, 0);
  const isStale = await restartUnderLock(hosts, 1, async (file) => {
    const { isRedundant, problems } = await statusOf(cluster);
    assert.equal(isRedundant, false);
    assert.match(problems.join('\n'), new RegExp(`open on host1 lacks a replica.*/shared/${file}`));
  });
  assert.equal(isStale, false);
  await cluster.redundant();
}
