/** The jobs of everyday.bench.ts on three test hosts. They have no targets, because servers have no cache. */
import { join } from 'node:path';
import { prepareRelease } from '../test/hosts/releases.ts';
import { DeployedCluster } from '../test/hosts/site/deployed-cluster.ts';
import { prepareCheckout } from '../test/hosts/site/prepare-checkout.ts';
import { Site } from '../test/hosts/site/site.ts';
import { thisCheckout } from '../test/hosts/test-host.ts';
import { slowdown, timeJobs, type Samples } from './everyday/jobs.ts';
import { timePlainJupyter } from './everyday/plain.ts';
import { previousRelease, tableOf } from './everyday/table.ts';
import type { Row } from './run.ts';

export default async function measure(): Promise<readonly Row[]> {
  await prepareCheckout();
  const release = await prepareRelease(previousRelease);
  const plain = await timePlainJupyter();
  const previous = await timeDeployment(release);
  const current = await timeDeployment(thisCheckout);
  return tableOf({ plain, previous, current }, { hasTargets: false });
}

async function timeDeployment(checkout: string): Promise<Samples> {
  await using cleanup = new AsyncDisposableStack();
  const site = cleanup.adopt(await Site.start(3, { runsEarlierReleases: true }), (started) => started.destroy());
  const cluster = new DeployedCluster(site);
  cluster.launcher = join(checkout, 'regent');
  await cluster.deploy();
  await cluster.redundant();
  return await timeJobs(cleanup.use(await cluster.client({ slowdown })));
}
