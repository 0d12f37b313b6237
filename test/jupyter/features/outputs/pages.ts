/** Kept outputs with JupyterLab in Chromium. */
import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { BrowserContext } from 'playwright-core';
import { skipUnless } from '../../../support/prerequisites.ts';
import { ci, slow } from '../../../support/tags.ts';
import type { Fleet, Member } from '../kernels/fleet.ts';
import { LossyProxy } from '../kernels/lossy-proxy.ts';
import { becomes, gate, isInJournals, Notebook, untilIdle, type Cell } from './notebook.ts';
import { startBrowser, Tab } from './tab.ts';

const analysis = [
  'import sys\nfrom IPython.display import HTML, clear_output\nfrom tqdm import tqdm\nstate = display(HTML("<b>started</b>"), display_id=True)',
  `print("before", flush=True)\n${gate('first')}\nprint("between", flush=True)\n${gate('second')}\nprint("after")`,
  // tqdm does not flush its last newline, so the kernel's timer would decide the order of the two streams.
  'for n in tqdm(range(30), mininterval=0, bar_format="{l_bar}{bar:10}| {n}"): time.sleep(0.01)\nsys.stderr.flush(); print("ab\\bc\\rX 数据")',
  'for n in range(5): clear_output(wait=True); print("epoch", n)\nstate.update(HTML("<b>done</b>")); 6 * 7',
  'import logging; logging.disable(); import matplotlib.pyplot as plt\nplt.figure(figsize=(2, 1)); plt.plot([1, 4, 9]);',
  '1 / 0',
  'print("never")',
];

export function pageCases(current: () => Fleet): void {
  const options = { skip: skipUnless(existsSync('/usr/bin/chromium'), 'Chromium is missing') };
  const ciOptions = { ...options, ...ci };
  const slowOptions = { ...options, ...slow };
  let undisturbed: readonly Cell[] | undefined;

  async function kill(member: Member): Promise<void> {
    const fleet = current();
    await member.container.end();
    fleet.drop(member);
    if (member === fleet.leader) await fleet.serve(fleet.follower);
    else fleet.sendRoster();
  }

  async function restoreFollower(): Promise<void> {
    if (current().members.length < 2) await current().add();
  }

  /** Runs all cells, up to the first gate. */
  async function startAnalysis(browser: BrowserContext, path: string, host?: string): Promise<[Notebook, Tab]> {
    for (const name of ['first', 'second']) rmSync(join(current().share, 'notebooks', name), { force: true });
    const notebook = await Notebook.create(current(), path, analysis);
    const tab = await Tab.open(browser, notebook, host);
    await tab.runAll();
    await tab.shows(1, 'before\n');
    return [notebook, tab];
  }

  /** What JupyterLab itself saves if its page stays open. */
  async function reference(browser: BrowserContext): Promise<readonly Cell[]> {
    if (undisturbed) return undisturbed;
    const [notebook, tab] = await startAnalysis(browser, 'undisturbed.ipynb');
    for (const name of ['first', 'second']) notebook.pass(name);
    await tab.showsCounts('123456 ');
    await tab.save();
    undisturbed = notebook.cells;
    for (const part of ['image/png', '100%|██████████| 30', 'ZeroDivisionError']) assert.ok(notebook.text.includes(part), part);
    await tab.page.close();
    return undisturbed;
  }

  test('after Run All, a closed browser and a killed leader, the file is that of an undisturbed run, and trusted', ciOptions, async (t) => {
    const browser = await startBrowser(t, current());
    const expected = await reference(browser);
    const [notebook] = await startAnalysis(browser, 'closed.ipynb');
    await browser.browser()?.close();
    await becomes(() => notebook.printed[1], 'before\n');
    notebook.pass('first');
    await kill(current().leader);
    notebook.pass('second');
    await becomes(() => notebook.cells, expected);
    assert.ok((await notebook.read()).every(({ metadata }) => metadata.trusted));

    const tab = await Tab.open(await startBrowser(t, current()), notebook);
    await tab.showsCounts('123456 ');
    await tab.cell(4).locator('img').waitFor();
    await tab.save();
    assert.deepEqual(notebook.cells, expected);
  });

  test('a second tab and a page that reloads in mid-cell continue live through a failover, with the same file', options, async (t) => {
    const browser = await startBrowser(t, current());
    const expected = await reference(browser);
    const proxy = await LossyProxy.to(current().leader.address);
    t.after(() => proxy.close());
    const [notebook, first] = await startAnalysis(browser, 'tabs.ipynb', `localhost:${proxy.port}`);
    const second = await Tab.open(browser, notebook, `localhost:${proxy.port}`);
    await second.shows(1, 'before\n');
    notebook.pass('first');
    await second.shows(1, 'before\nbetween\n');
    await first.reload();
    for (const tab of [first, second]) {
      await tab.shows(1, 'before\nbetween\n');
      await tab.showsCounts('1******');
      await tab.banner.getByText('Cell 2 is running. Cells 3–7 are queued.').waitFor();
    }
    proxy.target = null;
    await kill(current().leader);
    notebook.pass('second');
    proxy.target = current().leader.address;
    await becomes(() => notebook.cells, expected);
    for (const tab of [first, second]) {
      await tab.showsCounts('123456 ');
      await tab.shows(0, 'done');
      await tab.shows(1, 'before\nbetween\nafter\n');
      await tab.banner.waitFor({ state: 'hidden' });
    }
    await second.save();
    assert.deepEqual(notebook.cells, expected);
  });

  for (const minor of [4, 5]) {
    test(
      `unsaved code that was run is offered, and another page answers its requests for input, in format 4.${minor}`,
      slowOptions,
      async (t) => {
        const browser = await startBrowser(t, current());
        const twin = 'n = globals().get("n", 0) + 1; print(n)';
        const asking = 'import getpass; print(input("Name?"), len(getpass.getpass("Key?")))';
        const notebook = await Notebook.create(current(), `typed${minor}.ipynb`, [twin, 'print("saved")', twin], minor);
        const first = await Tab.open(browser, notebook);
        await first.edit(1, 'print("typed")');
        await first.insertBelow();
        await first.edit(2, asking);
        await first.runAll();
        await first.page.locator('.jp-Stdin').waitFor();
        await first.page.close();

        const second = await Tab.open(browser, notebook);
        assert.deepEqual(
          [notebook.sources, notebook.counts],
          [
            [twin, 'print("saved")', twin],
            [null, null, null],
          ],
        );
        await second.banner.getByText('4 cells').waitFor();
        await second.banner.getByRole('button', { name: 'Restore' }).click();
        await second.answer('Name?', 'Ada');
        await second.answer('Key?', 'swordfish');
        const printed = ['1\n', 'typed\n', 'Name? Ada\nKey? ········\nAda 9\n', '2\n'];
        await second.showsCounts('1234');
        await second.save();
        assert.deepEqual([notebook.sources, notebook.printed], [[twin, 'print("typed")', asking, twin], printed]);
        await becomes(() => isInJournals(current(), 'Ada 9'), true);
        assert.equal(isInJournals(current(), 'swordfish'), false);
      },
    );
  }

  test('a second tab answers for the first, which can then go on, and is offered its unsaved code later', slowOptions, async (t) => {
    const browser = await startBrowser(t, current());
    const notebook = await Notebook.create(current(), 'both.ipynb', ['print(input("Name?"))', '2']);
    const [first, second] = [await Tab.open(browser, notebook), await Tab.open(browser, notebook)];
    await second.edit(1, '"mine"');
    await first.runAll();
    await second.answer('Name?', 'Ada');
    await first.shows(0, 'Name? Ada\nAda\n');
    await first.edit(1, '3');
    await first.page.keyboard.press('Control+Enter');
    await first.shows(1, '3');
    await second.shows(0, 'Name? Ada\nAda\n');
    await second.save();
    await first.page.close();
    await second.reload();
    assert.deepEqual(notebook.sources, ['print(input("Name?"))', '"mine"']);
    await second.banner.getByRole('button', { name: 'Restore' }).click();
    await second.shows(2, '3');
    await second.save();
    assert.deepEqual(notebook.sources, ['print(input("Name?"))', '"mine"', '3']);
  });

  test('a page that wakes up saves its edits over a merge without a dialog, but not over a checkout', slowOptions, async (t) => {
    const fleet = current();
    const proxy = await LossyProxy.to(fleet.leader.address);
    t.after(() => proxy.close());
    const notebook = await Notebook.create(fleet, 'asleep.ipynb', [`print(1, flush=True)\n${gate('night')}\nprint(2)`, '0']);
    const committed = notebook.text;
    const tab = await Tab.open(await startBrowser(t, current()), notebook, `localhost:${proxy.port}`);
    await tab.runAll();
    await tab.shows(0, '1\n');
    await tab.edit(1, '"not run"');
    proxy.target = null;
    await proxy.lose('toBrowser', 0);
    notebook.pass('night');
    await becomes(() => notebook.counts, [1, 2]);
    proxy.target = fleet.leader.address;
    await tab.showsCounts('12');
    await tab.save();
    assert.deepEqual([notebook.printed[0], notebook.sources[1]], ['1\n2\n', '"not run"']);
    writeFileSync(notebook.file, committed);
    await assert.rejects(tab.save(), /File Changed/);
    await tab.page.close();
    await notebook.read();
    assert.equal(notebook.text, committed);
  });

  test('cleared output stays cleared, and a cell that is edited and moved while it runs gets the rest', slowOptions, async (t) => {
    const sources = ['print("old")', `print("early", flush=True)\n${gate('clear')}\nprint("late")`];
    const notebook = await Notebook.create(current(), 'cleared.ipynb', sources);
    const tab = await Tab.open(await startBrowser(t, current()), notebook);
    await tab.runAll();
    await tab.shows(1, 'early\n');
    await Promise.all([tab.page.waitForResponse(/outputs\/clear/), tab.menu('Edit', 'editmenu:clear-all')]);
    await tab.edit(1, '"edited"');
    await tab.menu('Edit', 'notebook:move-cell-up');
    await tab.save();
    await tab.page.close();
    notebook.pass('clear');
    await becomes(() => notebook.counts, [2, null]);
    assert.deepEqual([...notebook.sources, ...notebook.printed], ['"edited"', 'print("old")', 'late\n', '']);
  });

  test('a new notebook that is closed with Save while it prints gets the rest', slowOptions, async (t) => {
    const notebook = await Notebook.create(current(), 'new.ipynb', []);
    const tab = await Tab.open(await startBrowser(t, current()), notebook);
    await tab.edit(
      0,
      'import os, time\nwhile not os.path.exists("saved"): print(end="\\r" + str(time.time())[-3:], flush=True); time.sleep(0.05)\nprint("\\rend")',
    );
    await tab.runAll();
    await tab.cell(0).locator('.jp-OutputArea-output').waitFor();
    // Output that arrives during the save leaves the document modified.
    await tab.page.route(/contents\/new\.ipynb(\?\d+)?$/, async (route) => {
      const text = (): Promise<string> => tab.cell(0).locator('.jp-OutputArea-output').innerText();
      const before = await text();
      await becomes(async () => (await text()) !== before, true);
      await route.continue();
    });
    await tab.menu('File', 'application:close');
    await tab.page.locator('.jp-Dialog').getByRole('button', { name: 'Save' }).click();
    await tab.cell(0).waitFor({ state: 'detached' });
    notebook.pass('saved');
    await becomes(() => [...notebook.printed, ...notebook.counts], ['end\n', 1]);
  });

  test('Discard leaves the file as it was saved', slowOptions, async (t) => {
    const notebook = await Notebook.create(current(), 'discarded.ipynb', ['1', `${gate('discard')}\nprint(2)`]);
    const saved = notebook.text;
    const tab = await Tab.open(await startBrowser(t, current()), notebook);
    await tab.edit(0, '"regretted"');
    await tab.runAll();
    await becomes(() => isInJournals(current(), 'regretted'), true);
    await tab.menu('File', 'application:close');
    await tab.page.locator('.jp-Dialog').getByRole('button', { name: 'Discard' }).click();
    await becomes(() => isInJournals(current(), 'regretted'), false);
    notebook.pass('discard');
    await untilIdle(current());
    await notebook.read();
    assert.equal(notebook.text, saved);
  });

  for (const isOpen of [false, true]) {
    const title = `if the container dies, ${isOpen ? 'an open' : 'a reopened'} page has the output, and offers to run the lost cells`;
    test(title, slowOptions, async (t) => {
      await restoreFollower();
      const [fleet, browser, name] = [current(), await startBrowser(t, current()), isOpen ? 'tuning' : 'training'];
      const train = `def train():\n${`print("${name}: epoch 1, loss 0.42", flush=True)\n${gate(name)}`.replaceAll(/^/gm, '    ')}`;
      writeFileSync(join(fleet.share, `notebooks/${name}.py`), train);
      const sources = ['print("loaded")', `from ${name} import train\ntrain()`, 'print("evaluated")', 'print("exported")'];
      for (const { container } of fleet.members) container.inside('echo all > /etc/regent/checkpoints');
      const notebook = await Notebook.create(fleet, `${name}.ipynb`, sources);
      let tab = await Tab.open(browser, notebook);
      await tab.runAll();
      await becomes(() => isInJournals(fleet, `${name}: epoch 1`), true);
      if (!isOpen) await tab.page.close();
      await kill(fleet.members.find(({ container }) => container.inside('/usr/lib/regent/kernels list').includes(name)) ?? assert.fail());
      notebook.pass(name);
      const output = `${name}: epoch 1, loss 0.42\n`;
      await becomes(() => notebook.printed, ['loaded\n', output, '', '']);

      if (!isOpen) tab = await Tab.open(browser, notebook);
      const fate = isOpen ? 'was interrupted' : 'had started, and may have finished';
      await tab.banner
        .getByText(`Its variables are back. Cell 2 (“from ${name} import train…”) ${fate}. Cells 3–4 may have run.`)
        .waitFor();
      await tab.shows(1, output);
      await tab.showsCounts('1   ');
      if (!isOpen && process.env['REGENT_PICTURES'] !== undefined) {
        await tab.page.setViewportSize({ width: 1280, height: 420 });
        await tab.page
          .locator('#jp-main-dock-panel')
          .screenshot({ path: join(import.meta.dirname, '../../../../docs/images/outputs.png') });
      }
      await tab.page.getByText('Python 3 (ipykernel) | Idle').waitFor();
      await tab.banner.getByRole('button', { name: 'Run these cells' }).click();
      await tab.showsCounts('1123');
      await tab.banner.waitFor({ state: 'hidden' });
      await tab.save();
      const printed = notebook.printed.map((text) => text.replaceAll(/^regent: .*\n/gm, ''));
      assert.deepEqual(printed, ['loaded\n', output, 'evaluated\n', 'exported\n']);
    });
  }
}
