/** No storage process on a server needs a peer's glusterd to restart. */
import assert from 'node:assert/strict';
import { hostPaths, unitName } from '../../src/targets/servers/paths.ts';
import { until } from '../patience.ts';
import type { DeployedCluster } from './site/deployed-cluster.ts';

export async function checkRestartWithoutPeers(cluster: DeployedCluster): Promise<void> {
  const { name, site } = cluster;
  const own = site.server(1);
  const glusterd = unitName(name, 'glusterd');
  const list = `for pid in $(cat ${hostPaths(name).run}/glusterfs/gluster/*/share/*.pid); do [ ! -e /proc/$pid/exe ] || echo $pid; done`;
  const brickAndHealer = async (): Promise<readonly string[]> => (await own.host.sh(list)).match(/\d+/g) ?? [];
  const successorsOf = (old: readonly string[]): Promise<readonly string[]> => {
    const poll = async (): Promise<readonly string[] | null> => {
      const pids = (await brickAndHealer()).filter((pid) => !old.includes(pid));
      return pids.length === 2 ? pids : null;
    };
    return until('the brick and the self-heal daemon run', poll, 30_000, 200);
  };

  {
    await using frozen = new AsyncDisposableStack();
    for (const peer of [site.server(2), site.server(3)]) {
      frozen.defer(() => cluster.systemctl(peer, 'kill --kill-who=main --signal=CONT', 'glusterd'));
      await cluster.systemctl(peer, 'kill --kill-who=main --signal=STOP', 'glusterd');
    }
    const killed = await successorsOf([]);
    await own.host.sh(`kill -KILL ${killed.join(' ')}`);
    const restarted = await successorsOf(killed);
    for (const pid of restarted) assert.equal((await own.host.sh(`ps -o unit= -p ${pid}`)).trim(), glusterd);

    // An upgrade restarts the supervisor.
    await cluster.systemctl(own, 'restart', 'bricks');
    assert.deepEqual(await brickAndHealer(), restarted);

    // This stops both processes and deletes their PID files, as a boot does.
    await cluster.systemctl(own, 'restart', 'glusterd');
    await successorsOf(restarted);
  }
  await cluster.redundant();
}
