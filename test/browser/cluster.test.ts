// @tags ci
/**
 * JupyterLab and the inspector on a real cluster, which the commands of docs/guides/tutorial.md start and remove. `REGENT_PICTURES=1` saves
 * the tutorial's screenshots and the README's animation.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import type { Browser } from 'playwright-core';
import type { getHistory } from '../../src/api/routes/failovers.ts';
import type { Infer } from '../../src/api/schema.ts';
import { openChaosCluster } from '../../src/modes/local/chaos/cluster.ts';
import { faults, observeRoles, type FaultContext } from '../../src/operations/verify/chaos/faults.ts';
import { clusterName } from '../support/cluster-name.ts';
import { isFullRun } from '../support/extent.ts';
import { freePort } from '../support/free-ports.ts';
import { watchBackup } from './backup.ts';
import { countThrough, type Fault } from './counting.ts';
import { commands, followTutorial } from './follow-tutorial.ts';
import { walkThroughJupyterLab } from './jupyterlab.ts';
import { watchReplacement, type Node } from './replacement.ts';
import { replayIncident, watchStoredFailover } from './replay-incident.ts';
import { useWidgetsAndExtension } from './widgets.ts';
import { until } from '../support/deadline.ts';
import { slow } from '../support/tags.ts';
import { capture, expectVerb, runAsReader } from './tutorial-steps.ts';
import { openBrowser, Visitor } from './visitor.ts';

const name = clusterName('tu');

const run = (command: string): Promise<string> => runAsReader(name, command);

const stateDir = `/var/lib/regent/${name}`;
const viewport = { width: 1440, height: 900 };

describe('a real cluster', { skip: process.getuid?.() !== 0 && 'needs root' }, () => {
  let browser: Browser;
  let isOurs = false;
  let jupyterUrl = '';
  let inspectorUrl = '';

  before(async () => {
    assert.ok(!existsSync(stateDir), `a cluster named ${name} exists, and this test would purge it`);
    isOurs = true;
    const started = await run(`${expectVerb(commands[0], 'up')} --listen 127.0.0.1:${await freePort()}`);
    jupyterUrl = capture(/^Jupyter +(http\S+)/m, started);
    inspectorUrl = capture(/^Inspector +(http\S+)/m, started);
    browser = await openBrowser();
  });
  after(async () => {
    await browser?.close();
    if (isOurs && existsSync(stateDir)) await run('./regent down --purge --force');
  });

  test("the tutorial's variable survives the killed leader", async () => {
    await followTutorial(browser, { name, jupyterUrl, inspectorUrl }, run);
  });

  // On a cluster with the default settings, the basic tier checks this too.
  test('C1 to C9 hold after the killed leader is replaced', slow, async () => {
    await run('./regent up --quiet');
    const { conditions } = JSON.parse(await run('./regent verify --json --quiet')) as { conditions: { id: string; failed: unknown[] }[] };
    assert.deepEqual(
      conditions.map(({ id, failed }) => [id, failed]),
      Array.from({ length: 9 }, (_, k) => [`C${k + 1}`, []]),
    );
  });

  describe('with kernels on the leader', () => {
    before(async () => {
      await run('./regent up --quiet');
    });

    test('notebooks, files and terminals work in JupyterLab', async () => {
      await using context = await browser.newContext({ viewport, acceptDownloads: true });
      // The default workspace would reopen the tutorial's notebook.
      await walkThroughJupyterLab(await context.newPage(), jupyterUrl.replace('/lab?', '/lab/workspaces/walk?'));
    });

    test('after %pip install, a slider works and a prebuilt extension loads', async () => {
      await using context = await browser.newContext({ viewport });
      await useWidgetsAndExtension(await context.newPage(), jupyterUrl);
    });

    test('a cell counts to 600 through a leader move and a killed Jupyter', async (t) => {
      const world = await openChaosCluster(name);
      t.after(() => world.close());
      const page = await browser.newPage({ viewport });
      t.after(() => page.close());
      const epoch = async (): Promise<number> => {
        const route = await world.readRoute();
        return route?.container ? route.epoch : -1;
      };
      const fault = (title: string, inject: (scene: FaultContext) => Promise<unknown>): Fault => ({
        name: title,
        async inject() {
          const before = await epoch();
          await inject(await until('etcd has a leader', () => observeRoles(world, Math.random).catch(() => null)));
          await until('another Jupyter serves', async () => (await epoch()) > before, 120_000, 200);
        },
      });
      const move = fault('a leader move', faults['move-leader'].inject);
      const crash = fault('a killed Jupyter', ({ leader }) => world.asRoot(leader.address ?? '', 'sv kill jupyter'));
      await countThrough(page, jupyterUrl, 'moves', [...Array<Fault>(isFullRun ? 5 : 1).fill(move), crash]);
      if (!isFullRun) return;
      await run('./regent apply --kernels spread');
      await countThrough(page, jupyterUrl, 'spread', [fault('a killed leader', faults['kill-leader'].inject)]);
    });
  });

  test('the inspector shows a killed follower as lost and replaced, and goes back to that moment', slow, async () => {
    const { nodes } = JSON.parse(await run('./regent up --json --quiet')) as { nodes: readonly Node[] };
    await using visitor = await Visitor.open(browser, inspectorUrl);
    await watchReplacement(visitor, nodes, (containerId) => run(`./regent docker kill ${containerId}`));
  });

  test("the inspector shows a backup's states while it runs, and logs its result", slow, async () => {
    await using visitor = await Visitor.open(browser, inspectorUrl);
    await watchBackup(visitor, run);
  });

  test("after a restart of the cluster, the tutorial's failover is listed, replayed and watched step by step", async () => {
    await run('./regent down');
    await run('./regent up');
    const { failovers } = JSON.parse(await run('./regent history --json')) as Infer<typeof getHistory.response>;
    const [failover = assert.fail('no failover')] = failovers;
    assert.match(await run('./regent history'), new RegExp(`^\\S+ +${failover.incident} +failover `, 'm'));
    const url = (await run(`./regent inspect --incident ${failover.incident}`)).trim();
    await using visitor = await Visitor.open(browser, url, { viewport: { width: 1280, height: 760 } });
    await replayIncident(visitor, failover);
    await visitor.show('Incidents');
    await visitor.page.getByRole('button', { name: 'Watch this failover' }).first().click();
    await watchStoredFailover(visitor, failover);
  });

  test("the tutorial's last command deletes the cluster", async () => {
    await run(expectVerb(commands.at(-1), 'down'));
    assert.ok(!existsSync(stateDir));
  });
});
