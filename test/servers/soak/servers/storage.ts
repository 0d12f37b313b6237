/** Scenarios for what hosts read after storage faults. */
import assert from 'node:assert/strict';
import { hostPaths } from '../../../../src/modes/servers/paths.ts';
import {
  awaitConnections,
  awaitFastWrites,
  checkUnsyncedWrite,
  loseWriter,
  restartUnderLock,
  sqliteTotal,
  takeTurns,
} from '../../../cluster/rig/stale-reads/cases.ts';
import { writeDuringHeal } from '../../../cluster/rig/stale-reads/heal-race.ts';
import { until } from '../../../support/deadline.ts';
import { checkRedeploy } from '../../hosts/deployed-upgrade.ts';
import type { Release } from '../../hosts/releases.ts';
import { containerProcesses, killAll } from '../../hosts/site/container-processes.ts';
import { shareHostsOf } from '../../hosts/stale-read-checks.ts';
import type { Scenario, Stage } from './scenario.ts';

/** Runs the three cases, and resolves to whether each had a stale read. */
async function findStaleReads({ cluster, log }: Stage): Promise<readonly boolean[]> {
  const hosts = shareHostsOf(cluster);
  log((await hosts.sh(0, 'glusterfs --version | sed -n 1p')).trim());
  const isStaleAfterRestart = await restartUnderLock(hosts, 6);
  log(`stale after a brick's restart under a lock: ${isStaleAfterRestart}`);
  // The next case must begin with delayed marks, as on a healthy cluster.
  await awaitFastWrites(hosts, 0);
  const isStaleAfterLoss = await loseWriter(hosts);
  log(`stale after the loss of the writer's host: ${isStaleAfterLoss}`);
  await cluster.redundant();
  const tallies = await takeTurns(hosts, ['sqlite', 'sqlite', 'sqlite', 'sqlite', 'sqlite', 'sqlite'], 2_000, (soFar) =>
    log(`${sqliteTotal(soFar, 'accesses')} accesses`),
  );
  log(`stale in turns: ${sqliteTotal(tallies, 'stale')} of ${sqliteTotal(tallies, 'accesses')} ${JSON.stringify(tallies)}`);
  return [isStaleAfterRestart, isStaleAfterLoss, sqliteTotal(tallies, 'stale') > 0];
}

export const staleReads: Scenario = {
  async run(stage) {
    const check = async (): Promise<void> => {
      assert.deepEqual(await writeDuringHeal(shareHostsOf(stage.cluster)), ['last', 'last', 'last']);
      stage.log('a heal kept a concurrent write');
      await awaitFastWrites(shareHostsOf(stage.cluster), 0);
      assert.deepEqual(await findStaleReads(stage), [false, false, false]);
      await stage.cluster.redundant();
      await checkUnsyncedWrite(shareHostsOf(stage.cluster));
    };
    // The cases wait for an empty heal backlog, and two take the share's quorum.
    await stage.user.pausesFor(check());
  },
};

/** The last release whose servers read old data. */
export const staleRelease: Release = { commit: '1656fd76', version: '0.5.0' };

/** Checks that each case finds a stale read on a deployment of that release. */
export async function checkReleaseIsStale(stage: Stage): Promise<void> {
  assert.deepEqual(await findStaleReads(stage), [true, true, true]);
}

/** Deploys this checkout on that deployment's data. */
export async function replaceRelease({ cluster }: Stage): Promise<void> {
  await cluster.redundant();
  await checkRedeploy(cluster);
  await awaitConnections(shareHostsOf(cluster));
}

/** `deploy` must not restart a second brick under a connection that has already lost one. */
export const lockedDeploy: Scenario = {
  async run({ site, cluster }) {
    const isStale = await restartUnderLock(shareHostsOf(cluster), 1, async (file) => {
      await site.server(3).host.sh(`echo >>${hostPaths(cluster.name).config}/glusterd.vol`);
      const { exitCode, stderr } = await cluster.attempt('deploy', '--yes', '--timeout', '30s');
      assert.notEqual(exitCode, 0);
      assert.match(stderr, new RegExp(`lacks a replica.*${file}`));
    });
    assert.equal(isStale, false);
    assert.match(JSON.stringify((await cluster.deploy()).restarted), /glusterd/);
  },
};

/** Under load, all bricks must accept new clients after each series of failovers. */
export const killedLeaders: Scenario = {
  checksFiles: true,
  async run({ cluster }) {
    for (let kills = 1; kills <= 9; kills += 1) {
      const { containers, leader } = await cluster.healthy();
      killAll(containerProcesses(containers.find(({ taskId }) => taskId === leader)));
      const isReplaced = async (): Promise<boolean> => (await cluster.healthy()).containers.every(({ taskId }) => taskId !== leader);
      await until('the leader is replaced', isReplaced, 90_000, 500);
      if (kills % 3 === 0) await cluster.redundant();
    }
  },
};
