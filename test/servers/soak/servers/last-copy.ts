/** Two hosts lose their containers, and the third one's etcd process dies or is restarted before an operator confirms the recovery. */
import assert from 'node:assert/strict';
import { hostPaths } from '../../../../src/modes/servers/paths.ts';
import { until } from '../../../support/deadline.ts';
import type { Scenario } from './scenario.ts';

const endings = { killed: 'kill -KILL $(cat /etc/service/etcd/supervise/pid)', restarted: '/usr/lib/regent/restart-etcd' };

export const lastCopy: Scenario = {
  async run({ site, cluster, log }) {
    const etcdctl = (args: string): Promise<string> => cluster.run('ssh', `${cluster.name}-0`, '--', `etcdctl ${args}`);
    for (const [value, command] of Object.entries(endings)) {
      await etcdctl(`put soak/last-copy ${value}`);
      const [survivor, ...others] = (await cluster.healthy()).containers;
      const docker = (agent: string | null, args: string) =>
        (site.servers.find(({ name }) => name === agent) ?? assert.fail(`no server ${agent}`)).host.sh(
          `docker -H unix://${hostPaths(cluster.name).run}/docker.sock ${args}`,
        );
      await Promise.all(others.map(({ agent, containerId }) => docker(agent, `kill ${containerId}`)));
      const readLoss = async () => (await cluster.activeDaemon())?.status.quorumLoss;
      await until('the daemon asks', async () => (await readLoss())?.revision, 120_000, 500);
      await docker(survivor.agent, `exec ${survivor.containerId} sh -c '${command}'`);
      // A member that serves no client reports no revision.
      const isCurrent = (loss) => loss !== undefined && loss.revision === undefined && loss.isProvisional !== true && loss;
      const loss = await until('the plan is current', async () => isCurrent(await readLoss()), 60_000, 500);
      assert.deepEqual(loss, { survivor: survivor.taskId, hostsToKeepOff: [], possiblyAhead: [] });
      assert.match((await cluster.attempt('status')).stdout, new RegExp(`the survivor ${survivor.name} `));
      assert.match((await cluster.attempt('recover')).stderr, new RegExp(`from ${survivor.name} on ${survivor.agent}`));
      assert.match(await cluster.run('recover', '--yes'), new RegExp(`recovered etcd from ${survivor.taskId} `));
      await cluster.healthy();
      assert.equal(await etcdctl('get --print-value-only soak/last-copy'), `${value}\n`);
      log(`the key is kept after the last etcd was ${value}`);
    }
  },
};
