// @tags parallel
/** `regent lab raft --inspect` in a browser: stepping through a scenario, and manual faults. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Browser } from 'playwright-core';
import { startLab } from '../../src/labs/runner/live-lab.ts';
import { protocols } from '../../src/labs/labs.ts';
import { openBrowser, Visitor } from './visitor.ts';

let browser: Browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser?.close());

function scenarioOf(protocol: string, name: string) {
  const found = protocols.find((candidate) => candidate.name === protocol)?.scenarios.find((candidate) => candidate.name === name);
  assert.ok(found !== undefined, `there is no ${name} of ${protocol}`);
  return found;
}

test('the page steps through an election, and shows a manually crashed leader and a dropped message', async () => {
  const lab = await startLab(scenarioOf('raft', 'election'), 0);
  try {
    await using visitor = await Visitor.open(browser, lab.url);
    await visitor.ready();
    const { page } = visitor;
    const next = page.getByRole('button', { name: 'Next step' });
    const restart = page.getByRole('button', { name: 'Restart', exact: true });
    const left = (await restart.boundingBox())?.x;
    for (let step = 2; step <= 4; step += 1) await next.click();
    await page.locator('.lab-step', { hasText: /^4\/\d+ / }).waitFor();
    const leader = page.getByRole('article', { name: 'Node C' });
    await leader.getByText('leader', { exact: true }).waitFor();
    assert.match(await leader.innerText(), /term\s+1\s+voted for\s+C\s+votes received\s+a majority/);
    await page.locator('.lab-arrow.delivered', { hasText: 'A to C: vote (term 1, granted)' }).waitFor();
    await page.locator('.lab-arrow.inFlight', { hasText: 'C to A: appendEntries' }).waitFor();
    await page.locator('.lab-now', { hasText: /^In flight.*C to A: appendEntries/ }).waitFor();
    await page.getByRole('button', { name: 'Lanes', pressed: false }).waitFor();
    await page.getByRole('tab', { name: 'Event log' }).click();
    await page
      .getByText(/C leads term 1 with the votes of A, C/)
      .first()
      .waitFor();

    await page.getByRole('button', { name: /^All \d+ moves$/ }).click();
    await page.getByRole('button', { name: 'drop appendEntries C → A (term 1, heartbeat, after 0@0)' }).click();
    await page.getByRole('button', { name: 'C: crash' }).click();
    await page
      .getByText(/C crashes and loses its volatile state/)
      .first()
      .waitFor();
    // A manual move leaves the scenario, so its next step is no longer offered.
    assert.equal(await next.isDisabled(), true);
    assert.equal((await restart.boundingBox())?.x, left);
    await page.getByRole('button', { name: 'electionTimeout of A expires' }).click();
    await page
      .getByText(/A stands for election in term 2 and votes for itself/)
      .first()
      .waitFor();

    await page.getByRole('tab', { name: 'Nodes' }).click();
    await page.locator('.lab-arrow.dropped', { hasText: 'C to A: appendEntries' }).waitFor();
    await leader.getByText('crashed').waitFor();
    await page.getByRole('tab', { name: 'Sequence' }).click();
    await page.getByText('appendEntries').first().waitFor();
    await restart.click();
    await next.click({ trial: true });
    visitor.assertClean();
  } finally {
    await lab.close();
  }
});

test("an acceptor's statechart shows the state at the end of the scenario", async () => {
  const lab = await startLab(scenarioOf('paxos', 'bribes'), 0);
  try {
    await using visitor = await Visitor.open(browser, lab.url);
    await visitor.ready();
    const { page } = visitor;
    for (let step = 2; step <= 12; step += 1) assert.notEqual(lab.press('next'), null);
    assert.equal(lab.press('next'), null);
    // A lab has no cluster view, so neither a key nor a link may open one.
    await page.keyboard.press('3');
    await page.getByRole('tab', { name: 'Sequence', selected: true }).waitFor();
    await page.goto(`${page.url().replace(/#.*/, '')}#view=cluster`);
    await page.getByRole('tab', { name: 'Nodes', selected: true }).waitFor();
    assert.match(await page.getByRole('article', { name: 'Node acceptor 2' }).innerText(), /promised\s+20\s+accepted/);
    await page
      .locator('.lab-arrow', { hasText: /to acceptor 2: prepare/ })
      .first()
      .waitFor();
    await visitor.show('Statechart');
    assert.doesNotMatch((await page.getByRole('application').getAttribute('aria-label')) ?? '', /network/);
    await page
      .getByRole('navigation', { name: 'Actors' })
      .getByRole('button', { name: /acceptor 2/ })
      .click();
    await page.getByText('accepted', { exact: true }).first().waitFor();
    visitor.assertClean();
  } finally {
    await lab.close();
  }
});
