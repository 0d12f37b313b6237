/** The upgrades of a deployment of the last release that the servers' journey leaves out. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { hostPaths } from '../../../src/modes/servers/paths.ts';
import { slow } from '../../support/tags.ts';
import { checkRollingUpgrade, deployRelease, interruptCopy, leaveFiles, listFiles, smallStore } from './deployed-upgrade.ts';
import { storage } from './own-storage-checks.ts';
import { lastRelease } from './releases.ts';
import { DeployedCluster } from './site/deployed-cluster.ts';
import { Site } from './site/site.ts';
import { thisCheckout } from './test-host.ts';

const launcher = join(thisCheckout, 'regent');

async function startCluster(cleanup: AsyncDisposableStack): Promise<DeployedCluster> {
  return new DeployedCluster(cleanup.adopt(await Site.start(), (site) => site.destroy()));
}

test(
  "on a site's own storage, an upgrade fails no request, and restarts neither the share nor the containers' services",
  slow,
  async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const cluster = await startCluster(cleanup);
    cluster.configure({ storage });
    await cluster.withJournals(deployRelease(cluster, lastRelease));
    const client = cleanup.use(await cluster.client({ slowdown: 4 }));
    await cluster.withJournals(checkRollingUpgrade(cluster, client, lastRelease, t));
  },
);

test(
  'after a power cut during the move, the release can take over again, and the next move keeps its drains and settings',
  slow,
  async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const cluster = await startCluster(cleanup);
    const { site, name } = cluster;
    await cluster.withJournals(deployRelease(cluster, lastRelease));
    await leaveFiles(cluster, 500);
    const files = await listFiles(cluster);

    cluster.launcher = launcher;
    await cluster.run('undeploy', '--yes');
    cluster.configure(smallStore);
    await cluster.withJournals(interruptCopy(cluster, ['deploy', '--yes'], () => site.cut(...site.servers)));
    await Promise.all(site.servers.map(({ host }) => host.boot()));
    await cluster.run('undeploy', '--yes');
    cluster.configure({ 'storage-size': undefined });
    await cluster.withJournals(deployRelease(cluster, lastRelease));
    assert.equal(await listFiles(cluster), files);

    await cluster.run('apply', '--mem', '900');
    await cluster.run('drain', 'host3');
    cluster.launcher = launcher;
    cluster.configure(smallStore);
    const { exitCode, stdout, stderr } = await cluster.attempt('upgrade');
    t.diagnostic(stdout + stderr);
    assert.equal(exitCode, 0);
    assert.equal(await listFiles(cluster), files);
    assert.partialDeepStrictEqual(await cluster.status(), { drained: ['host3'], applied: { memMib: 900 } });

    await cluster.run('undeploy', '--purge', '--yes');
    await site.onAll(`[ -z "$(find ${hostPaths(name).data} -type f)" ]`);
  },
);
