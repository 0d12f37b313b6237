/** The data that a deployment of each release leaves on its hosts. The servers' journey upgrades the last release while it runs. */
import { test } from 'node:test';
import { slow } from '../../support/tags.ts';
import { checkRedeploy, deployRelease } from './deployed-upgrade.ts';
import { lastRelease, olderReleases } from './releases.ts';
import { DeployedCluster } from './site/deployed-cluster.ts';
import { Site } from './site/site.ts';

// 0.1.0 has no `deploy`.
for (const release of [...olderReleases, lastRelease].filter(({ version }) => version !== '0.1.0'))
  test(`after the undeploy of ${release.version}, deploy finds its files and etcd keys`, slow, async (t) => {
    const site = await Site.start(3, { runsEarlierReleases: release.version === '0.3.0' });
    t.after(() => site.destroy());
    const cluster = new DeployedCluster(site);
    await cluster.withJournals(deployRelease(cluster, release), 300);
    await cluster.withJournals(checkRedeploy(cluster), 300);
    await cluster.withJournals(cluster.verify(), 300);
  });
