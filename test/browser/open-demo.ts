/** Opens a healthy demo whose clock only the test advances. */
import assert from 'node:assert/strict';
import type { Browser, BrowserContextOptions } from 'playwright-core';
import { startDemo } from '../../src/sim/demo/start.ts';
import { until } from '../support/deadline.ts';
import { Visitor } from './visitor.ts';

export async function openDemo(browser: Browser, options: BrowserContextOptions = {}, size = 3, seed = 21) {
  const demo = await startDemo({ speed: 0, size, seed, port: 0 });
  await demo.world.pass(20_000);
  const visitor = await Visitor.open(browser, demo.url, { reducedMotion: 'reduce', ...options });
  const { page } = visitor;
  const { simulation } = demo.world;
  await visitor.ready();
  return {
    visitor,
    page,
    world: demo.world,
    agentOfLeader: () => simulation.containers.all.get(simulation.leader ?? '')?.agentId ?? assert.fail('no leader'),
    async click(fault: string) {
      const { seq } = demo.world.feed.state;
      await page.getByRole('button', { name: fault, exact: true }).click();
      await until('the fault is injected', () => demo.world.feed.state.seq > seq, 120_000);
      await page.locator('.toast', { hasText: 'SIGKILL' }).first().waitFor();
    },
    /** Advances the simulation, and waits until the page has its events. */
    async pass(forMs: number) {
      await demo.world.pass(forMs);
      const shownSeq = async () => Number(/([\d,]+) events/.exec(await visitor.text('.time-now'))?.[1]?.replaceAll(',', ''));
      await until('the page is current', async () => (await shownSeq()) >= demo.world.feed.state.seq, 120_000);
    },
    async [Symbol.asyncDispose]() {
      await visitor[Symbol.asyncDispose]();
      await demo.close();
    },
  };
}
