/** Upgrades of running deployments. The default run takes only the newest release. */
import { test, type TestContext } from 'node:test';
import { slowTest } from '../../support/extent.ts';
import { checkUpgradeFrom, type Release } from './deployed-upgrade.ts';
import { Site } from './site/site.ts';

async function upgrade(release: Release, t: TestContext): Promise<void> {
  const site = await Site.start(3, { runsEarlierReleases: release === '0.3.0' });
  t.after(() => site.destroy());
  await checkUpgradeFrom(release, site, t);
}

test('a deployment of 0.4.0 is upgraded without a failed request, and keeps all data', (t) => upgrade('0.4.0', t));

slowTest('a deployment of 0.3.0 is upgraded without a failed request, and keeps all data', (t) => upgrade('0.3.0', t));
