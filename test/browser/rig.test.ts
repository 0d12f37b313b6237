/** The page of a running cluster: real Mesos protocol, real containers, a real kill. Needs root, as `./regent up` does. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Browser } from 'playwright-core';
import { faults, setTheScene, type Scene } from '../../src/verify/chaos/faults.ts';
import { openRigWorld } from '../../src/targets/local/chaos/world.ts';
import { slowTest } from '../extent.ts';
import { until } from '../patience.ts';
import { countThrough, type Fault } from './counting.ts';
import { walkThroughJupyterLab } from './jupyterlab.ts';
import { openBrowser, Visitor } from './visitor.ts';
import { useWidgetsAndExtension } from './widgets.ts';

const regent = join(import.meta.dirname, '../../regent');
const name = `b${process.pid.toString(36)}`;
const isRoot = process.getuid?.() === 0;

/** Through the launcher, which brings what the rig needs. */
function run(...args: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(regent, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    let out = '';
    let err = '';
    child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()));
    child.stderr.on('data', (chunk: Buffer) => (err += chunk.toString()));
    child.once('close', (status) => (status === 0 ? resolve(out) : reject(new Error(`regent ${args.join(' ')}: ${status}\n${err}`))));
  });
}

interface UpAnswer {
  readonly jupyterUrl: string;
  readonly inspectorUrl: string;
  readonly nodes: readonly {
    readonly name: string;
    readonly address: string;
    readonly agent: string;
    readonly containerId: string;
    readonly leader: boolean;
  }[];
}

let browser: Browser;
let cluster: UpAnswer;
before(async () => {
  if (!isRoot) return;
  browser = await openBrowser();
  cluster = JSON.parse(await run('up', '--name', name, '--json', '--quiet')) as UpAnswer;
});
after(async () => {
  if (!isRoot) return;
  await browser?.close();
  await run('down', '--name', name, '--purge', '--quiet');
});

test(
  'a real cluster: soon seen, in every view, a container killed and seen lost and mended, and gone back to',
  { skip: !isRoot && 'only root can make a rig' },
  async (context) => {
    const beganMs = performance.now();
    await using visitor = await Visitor.open(browser, cluster.inspectorUrl);
    const { page } = visitor;
    await page.locator('[data-container]').nth(2).waitFor();
    const firstMs = performance.now() - beganMs;
    // What it must not wait for is tested in live.test.ts: the time itself is the machine's, which still builds what stands by.
    context.diagnostic(`first view after ${firstMs.toFixed(0)} ms`);
    await visitor.ready();
    await page.getByText('Healthy', { exact: true }).waitFor();
    for (const { name: node, address, agent } of cluster.nodes) {
      const card = page
        .getByRole('region', { name: new RegExp(agent) })
        .locator('.container', { has: page.getByRole('heading', { name: node }) });
      await card.getByText(address, { exact: true }).waitFor();
    }
    for (const [view, sign] of [
      ['Statechart', '.sc-state.innermost'],
      ['Sequence', '.sequence .row'],
      ['Event log', '.story-line'],
    ] as const) {
      await visitor.show(view);
      await page.locator(sign).first().waitFor();
    }

    await visitor.show('Cluster');
    const victim = cluster.nodes.find(({ leader }) => !leader) ?? assert.fail('no follower');
    const card = page.locator('.container', { has: page.getByText(victim.address, { exact: true }) });
    const slot = await card.getAttribute('data-container');
    const killedMs = performance.now();
    await run('docker', '--name', name, 'kill', victim.containerId);
    const same = page.locator(`[data-container="${slot}"]`);
    await same.getByText(/Lost/).first().waitFor();
    context.diagnostic(`shown as lost ${(performance.now() - killedMs).toFixed(0)} ms after the kill was asked for`);
    await page.getByText('Healthy', { exact: true }).waitFor();
    context.diagnostic(`shown as mended ${(performance.now() - killedMs).toFixed(0)} ms after the kill was asked for`);
    await same.getByText('Follower', { exact: true }).waitFor();

    await visitor.show('Event log');
    await page
      .locator('.story-line', { hasText: / is lost/ })
      .first()
      .getByTitle('Go to this moment')
      .click();
    await visitor.show('Cluster');
    await page.getByText('2 of 3 containers are members').waitFor();
    await page.keyboard.press('l');
    await page.getByText('Healthy', { exact: true }).waitFor();
    visitor.assertClean();
  },
);

test('a day in JupyterLab, through the outside address', { skip: !isRoot && 'only root can make a rig' }, async () => {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, acceptDownloads: true });
  try {
    await walkThroughJupyterLab(await context.newPage(), cluster.jupyterUrl);
  } finally {
    await context.close();
  }
});

test('after %pip install, a slider works and a prebuilt extension loads', { skip: !isRoot && 'only root can make a rig' }, async () => {
  await using context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
  await useWidgetsAndExtension(await context.newPage(), cluster.jupyterUrl);
});

slowTest('a cell counts to 600 through leader moves, a killed Jupyter and a killed leader', async (t) => {
  const world = await openRigWorld(name);
  t.after(() => world.close());
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  t.after(() => page.close());
  const epoch = async (): Promise<number> => {
    const exposure = await world.exposure();
    return exposure?.container ? exposure.epoch : -1;
  };
  const fault = (title: string, inject: (scene: Scene) => Promise<unknown>): Fault => ({
    name: title,
    async inject() {
      const before = await epoch();
      await inject(await until('etcd has a leader', () => setTheScene(world, Math.random).catch(() => null)));
      await until('another Jupyter serves', async () => (await epoch()) > before, 60_000, 200);
    },
  });
  const move = fault('a leader move', faults['move-leader'].inject);
  const crash = fault('a killed Jupyter', ({ leader }) => world.asRoot(leader.address ?? '', 'sv kill jupyter'));
  await countThrough(page, cluster.jupyterUrl, 'moves', [move, move, move, move, move, crash]);
  await run('apply', '--name', name, '--kernels', 'spread', '--quiet');
  await countThrough(page, cluster.jupyterUrl, 'spread', [fault('a killed leader', faults['kill-leader'].inject)]);
});
