/** The leader is killed during a Run All of 100 short cells, and one click in the banner must complete it. */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { BrowserContext } from 'playwright-core';
import { until } from '../../../support/deadline.ts';
import { skipUnless } from '../../../support/prerequisites.ts';
import { all, ci, slow } from '../../../support/tags.ts';
import { KernelClient } from '../kernels/client.ts';
import { standBy, type Fleet } from '../kernels/fleet.ts';
import { LossyProxy } from '../kernels/lossy-proxy.ts';
import { becomes, gate, Notebook, shutDownKernels } from './notebook.ts';
import { startBrowser, Tab } from './tab.ts';

const numbers = Array.from({ length: 100 }, (_, k) => k + 1);

interface Round {
  readonly checkpoints: 'all' | 'opt-in';
  /** `away`: the page is left before the failover ends, and loaded again after it. `closed`: a new tab opens the notebook. */
  readonly page: 'open' | 'reloaded' | 'away' | 'closed';
  /** The kill follows this cell. */
  readonly after: number;
  /** This cell waits for the kill once it has added its row. Default: the last one. */
  readonly waits?: number;
}

/** The first cell keeps existing rows, so that a needless run of any cell shows in the result. */
function sourcesFor(name: string, waits = 100): string[] {
  const setup = `import time\ntry: rows\nexcept NameError: rows = []\n`;
  const row = (n: number): string => `time.sleep(0.005); rows.append(${n})\nwith open("${name}.log", "a") as f: print(${n}, file=f)`;
  return numbers.map((n) => `${n === 1 ? setup : ''}${row(n)}${n === waits ? `\n${gate(name)}` : ''}`);
}

/** The cells that the banner names before these words. */
function named(text: string, words: string): number[] {
  const [, first, last = first] = new RegExp(`Cells? (\\d+)(?:–(\\d+))?(?: \\(“[^”]*”\\))? ${words}`).exec(text) ?? [];
  return numbers.filter((n) => n >= Number(first) && n <= Number(last));
}

export function lostCellCases(current: () => Fleet): void {
  const options = { skip: skipUnless(existsSync('/usr/bin/chromium'), 'Chromium is missing') };
  let notebooks = 0;

  async function prepare(t: TestContext, checkpoints: Round['checkpoints']): Promise<{ proxy: LossyProxy; failOver: () => Promise<void> }> {
    const fleet = current();
    fleet.placement = 'leader';
    if (fleet.members.length < 2) await fleet.add();
    fleet.sendRoster();
    for (const { container } of fleet.members) container.inside(`echo ${checkpoints} > /etc/regent/checkpoints`);
    fleet.follower.container.inside('sv up jupyter');
    const proxy = await LossyProxy.to(fleet.leader.address);
    t.after(() => proxy.close());
    const failOver = async (): Promise<void> => {
      fleet.drop(fleet.leader);
      await fleet.serve(fleet.follower);
      proxy.target = fleet.leader.address;
    };
    return { proxy, failOver };
  }

  async function runRound(t: TestContext, browser: BrowserContext, round: Round): Promise<void> {
    const [fleet, name] = [current(), `rows-${++notebooks}`];
    const { proxy, failOver } = await prepare(t, round.checkpoints);
    const log = join(fleet.share, `notebooks/${name}.log`);
    const logged = (): number[] => (existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(0, -1).map(Number) : []);
    const notebook = await Notebook.create(fleet, `${name}.ipynb`, sourcesFor(name, round.waits));
    let tab = await Tab.open(browser, notebook, `localhost:${proxy.port}`);
    const address = tab.page.url();
    tab.page.setDefaultTimeout(40_000);
    await standBy(fleet.follower);
    await Promise.all([
      tab.runAll(),
      until('the cell has run', () => logged().length >= round.after, 120_000, 7).then(() => {
        proxy.target = null;
        return fleet.leader.container.end();
      }),
    ]);
    if (round.page === 'away') await tab.page.goto('about:blank');
    if (round.page === 'closed') await tab.page.close();
    notebook.pass(name);
    await failOver();
    const ran = logged();
    if (round.page === 'away') await tab.page.goto(address, { waitUntil: 'commit' });
    if (round.page === 'closed') tab = await Tab.open(browser, notebook, `localhost:${proxy.port}`);

    const button = tab.banner.getByRole('button', { name: /^Run (these cells|this cell)$/ });
    await button.waitFor();
    if (round.page === 'reloaded') {
      await tab.reload();
      await button.waitFor();
    }
    const text = await tab.banner.locator('span').innerText();
    const situation = `${JSON.stringify(round)}, ${ran.length} cells had run: ${text}`;
    t.diagnostic(situation);
    assert.doesNotMatch(text, /never ran/, situation);
    assert.ok(
      named(text, 'had finished').every((n) => ran.includes(n)),
      situation,
    );
    assert.equal(await tab.page.locator('.jp-Dialog').count(), 0);
    if (round.checkpoints === 'opt-in') assert.match(text, /variables are gone/);

    await tab.page.locator('#jupyterlab-splash').waitFor({ state: 'detached' });
    await button.dblclick({ delay: 30 });
    await until('the last cell has run', () => logged().length > ran.length && logged().at(-1) === 100, 60_000);
    const client = await KernelClient.start(fleet, notebook.path);
    assert.deepEqual(JSON.parse(await client.run('print(rows)')), numbers, situation);
    client.disconnect();
    const repeated = logged().slice(ran.length);
    assert.equal(text.includes('variables are back'), repeated[0] !== 1, situation);
    const marked = ['had finished', 'was interrupted', 'had started', 'may have run'].flatMap((words) => named(text, words));
    assert.deepEqual(marked, repeated, situation);
    await tab.banner.waitFor({ state: 'hidden' });
    await tab.page.close();
    await shutDownKernels(fleet);
  }

  test('after a kill in the middle of Run All, a double click in the banner gives each row once', { ...options, ...ci }, async (t) => {
    await runRound(t, await startBrowser(t, current()), { checkpoints: 'all', page: 'open', after: 30, waits: 30 });
  });

  for (const [checkpoints, page] of [
    ['opt-in', 'open'],
    ['opt-in', 'away'],
    ['all', 'closed'],
  ] as const) {
    test(`the rows are also complete with checkpoints ${checkpoints}, and a page that is ${page}`, { ...options, ...all }, async (t) => {
      await runRound(t, await startBrowser(t, current()), { checkpoints, page, after: 70, waits: 70 });
    });
  }

  for (const kill of numbers.slice(0, 20)) {
    const page = (['open', 'reloaded', 'open', 'away'] as const)[kill % 4] ?? 'open';
    test(`kill ${kill} of 20, at a random moment, leaves 100 rows in a page that is ${page}`, { ...options, ...slow }, async (t) => {
      await runRound(t, await startBrowser(t, current()), { checkpoints: 'all', page, after: randomInt(1, 100) });
    });
  }

  test('two open notebooks that lose their kernels give one notice and no dialog', { ...options, ...all }, async (t) => {
    const fleet = current();
    const { proxy, failOver } = await prepare(t, 'opt-in');
    const kept = await Notebook.create(fleet, 'kept.ipynb', ['%load_ext regent', 'x = 42; print(x)']);
    await Notebook.create(fleet, 'gone.ipynb', ['y = 1; print(y)']);
    const { page } = await Tab.open(await startBrowser(t, fleet), kept, `localhost:${proxy.port}`).then(async (tab) => {
      await tab.runAll();
      await tab.page.getByText('Variables saved').waitFor();
      await tab.page.locator('.jp-DirListing-item', { hasText: 'gone.ipynb' }).dblclick();
      await tab.page.getByText('Variables in memory').waitFor();
      await tab.runAll();
      await tab.page.locator('.jp-OutputArea-output').getByText('1', { exact: true }).waitFor();
      return tab;
    });
    proxy.target = null;
    await fleet.leader.container.end();
    await failOver();
    const notices = page.locator('.jp-toast-message', { hasText: 'lost' });
    await becomes(() => notices.allInnerTexts(), ['2 kernels were lost. Variables gone: gone.ipynb. Variables back: kept.ipynb.']);
    assert.equal(await page.locator('.jp-Dialog').count(), 0);
    const banners = await page.locator('.regent-OutputsBanner span').allTextContents();
    assert.match(banners.join('|'), /^[^|]*variables are gone\. Cell 1 had finished, but its result is lost\.[^|]*$/);
  });
}
