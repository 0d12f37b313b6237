/** The status bar, the Welcome notebook and dashboards, in real containers of the node image and in Chromium. */
import { existsSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import type { Browser } from 'playwright-core';
import { openBrowser } from '../../browser/visitor.ts';
import { isFullRun } from '../../support/extent.ts';
import { provideWheels } from '../../fixtures/wheels.ts';
import { skipUnless } from '../../support/prerequisites.ts';
import { Fleet } from './kernels/fleet.ts';
import { dashboardCases } from './lab/dashboards.ts';
import { daskCases } from './lab/dask.ts';
import { jobCases } from './lab/jobs.ts';
import { statusCases } from './lab/status.ts';
import { welcomeCases } from './lab/welcome.ts';
import { isInNamespace, rerunInNamespace } from '../../contract/namespace.ts';
import { noNode } from '../../contract/ports/real-node.ts';

function cases(): void {
  let fleet: Fleet;
  let browser: Browser;
  before(async () => {
    fleet = await Fleet.create(undefined, { checkpoints: 'all' });
    fleet.placement = 'spread';
    const [first] = await Promise.all([fleet.add(), fleet.add(), fleet.add()]);
    await fleet.serve(first);
    browser = await openBrowser();
  });
  after(() => fleet.close());
  after(() => browser.close());

  for (const register of [jobCases, dashboardCases, statusCases, welcomeCases, daskCases]) register(() => ({ fleet, browser }));
}

if (isInNamespace) describe('JupyterLab', cases);
else {
  const skip = noNode || skipUnless(existsSync('/usr/bin/chromium'), 'Chromium is missing');
  test('JupyterLab in real containers', { skip, timeout: 900_000 }, async (t) => {
    if (isFullRun) await provideWheels('dask');
    await rerunInNamespace(t, import.meta.filename);
  });
}
