/** What installed packages do to Jupyter and its tools, in real containers of the node image and in Chromium. */
import { existsSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import type { Browser } from 'playwright-core';
import { openBrowser } from '../../browser/visitor.ts';
import { isFullRun } from '../../support/extent.ts';
import { skipUnless } from '../../support/prerequisites.ts';
import { Fleet, standBy } from './kernels/fleet.ts';
import { isInNamespace, rerunInNamespace } from '../../contract/namespace.ts';
import { defaultPythonCases } from './packages/default-python.ts';
import { pageCases } from './packages/page.ts';
import { provideRealWheels, realExtensionCases } from './packages/real-extensions.ts';
import { addServerExtensions, serverExtensionCases } from './packages/server-extensions.ts';
import { addWheels } from './packages/world.ts';
import { noNode } from '../../contract/ports/real-node.ts';

function cases(): void {
  let fleet: Fleet;
  let browser: Browser;
  before(async () => {
    fleet = await Fleet.create();
    const [first, second] = await Promise.all([fleet.add(), fleet.add()]);
    addServerExtensions(fleet);
    addWheels(fleet);
    [browser] = await Promise.all([openBrowser(), fleet.serve(first), standBy(second)]);
  });
  after(() => fleet.close());
  after(() => browser.close());

  for (const register of [serverExtensionCases, defaultPythonCases, pageCases, realExtensionCases]) register(() => ({ fleet, browser }));
}

if (isInNamespace) describe('packages in Jupyter', cases);
else {
  const skip = noNode || skipUnless(existsSync('/usr/bin/chromium'), 'Chromium is missing');
  test('packages in real containers', { skip, timeout: 900_000 }, async (t) => {
    if (isFullRun) await provideRealWheels();
    await rerunInNamespace(t, import.meta.filename);
  });
}
