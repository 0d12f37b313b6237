/** Upgrades of deployments of older releases. deploy.test.ts upgrades the newest. */
import { slowTest } from '../extent.ts';
import { checkUpgradeFrom } from './deployed-upgrade.ts';
import { Site } from './site/site.ts';

slowTest('a deployment of 0.3.0 is upgraded without a failed request, and keeps all data', async (t) => {
  const site = await Site.start(3, { runsEarlierReleases: true });
  t.after(() => site.destroy());
  await checkUpgradeFrom('0.3.0', site, t);
});
