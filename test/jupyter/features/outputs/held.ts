/** What the server must keep out of a notebook's file, and how the next page offers it. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { skipUnless } from '../../../support/prerequisites.ts';
import { ci, slow } from '../../../support/tags.ts';
import { KernelClient } from '../kernels/client.ts';
import type { Fleet } from '../kernels/fleet.ts';
import { becomes, gate, isInJournals, Notebook, shutDownKernels, untilIdle } from './notebook.ts';
import { startBrowser, Tab } from './tab.ts';

export function heldCases(current: () => Fleet): void {
  const options = { skip: skipUnless(existsSync('/usr/bin/chromium'), 'Chromium is missing') };
  const ciOptions = { ...options, ...ci };
  const slowOptions = { ...options, ...slow };
  const journalHas = (word: string, expected = true): Promise<void> => becomes(() => isInJournals(current(), word), expected);

  /** Closes the page without saving, and returns once the server has had every chance to write. */
  async function leave(tab: Tab, notebook: Notebook): Promise<void> {
    await tab.page.close();
    await becomes(async () => (await current().api<{ connections: number }[]>('GET', 'kernels')).some((one) => one.connections), false);
    await untilIdle(current());
    await notebook.read();
  }

  test('neither a console nor a deleted cell reaches the file, the journal or the next page', ciOptions, async (t) => {
    const browser = await startBrowser(t, current());
    const notebook = await Notebook.create(current(), 'secrets.ipynb', ['print("saved")']);
    const saved = notebook.text;
    const tab = await Tab.open(browser, notebook);
    await tab.insertBelow();
    await tab.edit(1, 'KEY = "sk-deleted"; print(KEY)');
    await tab.page.keyboard.press('Control+Enter');
    await journalHas('sk-deleted');
    await tab.menu('Edit', 'notebook:delete-cell');
    await journalHas('sk-deleted', false);

    await tab.cell(0).click({ button: 'right' });
    await tab.page.locator('.lm-Menu [data-command="notebook:create-console"]').click();
    await tab.page.locator('.jp-CodeConsole-promptCell .cm-content').click();
    await tab.page.keyboard.insertText('TOKEN = "sk-console"; print(len(TOKEN), len(KEY))');
    await tab.page.keyboard.press('Shift+Enter');
    await tab.page.locator('.jp-CodeConsole .jp-OutputArea-output', { hasText: '10 10' }).waitFor();
    await leave(tab, notebook);
    assert.equal(notebook.text, saved);
    assert.deepEqual(await notebook.reportedSources(), []);
    assert.equal(isInJournals(current(), 'sk-console'), false);
  });

  test('another branch stays clean, and the output is there when the user returns', options, async (t) => {
    const fleet = current();
    const git = (line: string): string =>
      fleet.leader.container.inside(
        `cd /shared/notebooks/repo && chpst -u regent:regent env HOME=/tmp git -c user.name=test -c user.email=test@localhost ${line} 2>&1`,
      );
    await fleet.api('PUT', 'contents/repo', { type: 'directory' });
    const train = `print("start", flush=True)\n${gate('../trained')}\nprint("result for", LR)`;
    const notebook = await Notebook.create(fleet, 'repo/train.ipynb', ['LR = 0.1', train]);
    for (const line of ['init -qb main', 'add train.ipynb', 'commit -qm first', 'checkout -qb other']) git(line);
    writeFileSync(notebook.file, notebook.text.replace('LR = 0.1', 'LR = 0.5'));
    for (const line of ['commit -qam other', 'checkout -q main']) git(line);

    const tab = await Tab.open(await startBrowser(t, fleet), notebook);
    await tab.runAll();
    await tab.shows(1, 'start\n');
    await tab.page.close();
    await becomes(() => notebook.printed, ['', 'start\n']);
    for (const line of ['stash -q', 'checkout -q other']) git(line);
    notebook.pass('trained');
    await journalHas('result for 0.1');
    await untilIdle(fleet);
    for (const line of ['status -s', 'checkout -q main']) {
      git(line);
      await notebook.read();
      assert.equal(git('status --porcelain --untracked-files=no'), '', `after git ${line}`);
    }
    git('stash pop');
    await becomes(
      () => [notebook.printed, notebook.counts],
      [
        ['', 'start\nresult for 0.1\n'],
        [1, 2],
      ],
    );
  });

  test('unsaved code and the results that depend on it wait for one click, also in a file that was moved', options, async (t) => {
    const browser = await startBrowser(t, current());
    const train = `${gate('unsaved')}\nprint("result for", LR)`;
    const notebook = await Notebook.create(current(), 'unsaved.ipynb', ['LR = 0.1', train, '"kept"']);
    const saved = notebook.text;
    const first = await Tab.open(browser, notebook);
    await first.edit(0, 'LR = 0.2');
    await first.insertBelow();
    await first.edit(1, 'print("added")');
    await first.runAll();
    await notebook.reaches('unsaved');
    notebook.pass('unsaved');
    await leave(first, notebook);
    assert.equal(notebook.text, saved);

    const file = notebook.file;
    notebook.path = 'elsewhere.ipynb';
    renameSync(file, notebook.file);
    writeFileSync(notebook.file, saved.replace('kept', 'newer'));
    const second = await Tab.open(browser, notebook);
    await second.banner.getByText(/4 cells .* unsaved\.ipynb/).waitFor();
    await second.showsCounts('   ');
    await second.banner.getByRole('button', { name: 'Restore' }).click();
    await second.shows(2, 'result for 0.2\n');
    await second.banner.waitFor({ state: 'hidden' });
    await second.save();
    assert.deepEqual(notebook.sources, ['LR = 0.2', 'print("added")', train, '"newer"', '"kept"']);
    assert.deepEqual(
      [notebook.printed, notebook.counts],
      [
        ['', 'added\n', 'result for 0.2\n', '', ''],
        [1, 2, 3, null, 4],
      ],
    );
    assert.deepEqual(await notebook.reportedSources(), []);
    assert.equal(existsSync(file), false);
  });

  test('a session without a file, as VS Code has, is not recorded', async (t) => {
    const fleet = current();
    t.after(() => shutDownKernels(fleet));
    const editor = await KernelClient.start(fleet, 'work-jvsc-5f0c2c0e-3f0e-4c57-9a35-0b8f0a3c1d11.ipynb');
    await editor.result(editor.execute('print("in an editor")', 'vscode-notebook-cell:/work.ipynb#W0sZmlsZQ%3D%3D'));
    const notebook = await Notebook.create(fleet, 'control.ipynb', ['print("in a file")']);
    const client = await KernelClient.start(fleet, notebook.path);
    await client.result(client.execute('print("in a file")', 'c0'));
    await journalHas('in a file');
    assert.equal(isInJournals(fleet, 'in an editor'), false);
  });

  test("another extension's save hooks run, and writes in mid-run create no versions", slow, async (t) => {
    const fleet = current();
    const hooks = [
      'def redact(model, **_):',
      '    for cell in model["content"]["cells"] if model["type"] == "notebook" else []:',
      '        for output in cell.get("outputs", []): output["text"] = output["text"].replace("sesame2", "***")',
      'c.FileContentsManager.pre_save_hook = redact',
      'c.FileContentsManager.post_save_hook = lambda os_path, **_: open(os_path + ".log", "a").write("saved ")',
    ];
    const config = '/opt/jupyter/etc/jupyter/jupyter_config.py';
    const [previous, next] = [fleet.leader, fleet.follower];
    next.container.inside(`sv -w 20 force-stop jupyter; cp ${config} /tmp/config; printf '%s\\n' '${hooks.join("' '")}' >> ${config}`);
    await fleet.move(next);
    t.after(async () => {
      await shutDownKernels(fleet);
      await fleet.move(previous);
      next.container.inside(`cp /tmp/config ${config}`);
    });
    const source = ['one', 'two', 'three']
      .map((step) => `print("${step}", "sesame" + "2", flush=True)\n${gate(`hook-${step}`)}`)
      .join('\n');
    const notebook = await Notebook.create(fleet, 'hooks.ipynb', [source]);
    const versions = async (): Promise<number> =>
      (await fleet.api<{ versions: object[] }>('GET', 'regent/versions?path=hooks.ipynb')).versions.length;
    const client = await KernelClient.start(fleet, notebook.path);
    const before = await versions();
    client.execute(source, 'c0');
    await notebook.reaches('hook-one');
    client.disconnect();
    for (const step of ['one', 'two', 'three']) {
      await becomes(() => notebook.printed[0]?.split('\n').at(-2), `${step} ***`);
      assert.equal(await versions(), before, `after ${step}`);
      notebook.pass(`hook-${step}`);
    }
    await becomes(() => notebook.counts, [1]);
    await becomes(() => readFileSync(`${notebook.file}.log`, 'utf8').split('saved').length > 5, true);
    assert.doesNotMatch(notebook.text, /sesame2/);
  });

  test('what the user replaces or clears leaves the journal', slowOptions, async (t) => {
    const running = `print("x" + "-early", flush=True)\n${gate('erased')}\nprint("late")`;
    const notebook = await Notebook.create(current(), 'erased.ipynb', ['PASSWORD = "x-saved"', 'print("x" + "-cleared")', running]);
    const tab = await Tab.open(await startBrowser(t, current()), notebook);
    await tab.runAll();
    for (const word of ['x-saved', 'x-cleared', 'x-early']) await journalHas(word);
    await tab.edit(0, 'PASSWORD = None');
    await journalHas('x-saved', false);
    await tab.menu('Edit', 'editmenu:clear-all');
    for (const word of ['x-cleared', 'x-early']) await journalHas(word, false);
    await tab.save();
    await tab.page.close();
    notebook.pass('erased');
    await becomes(() => notebook.printed, ['', '', 'late\n']);
  });

  test('a deleted cell does not return after a rename, a second run, or a request that failed', slowOptions, async (t) => {
    const notebook = await Notebook.create(current(), 'before.ipynb', ['1']);
    const tab = await Tab.open(await startBrowser(t, current()), notebook);
    await tab.insertBelow();
    await tab.edit(1, 'KEY = "sk-renamed"');
    await tab.page.keyboard.press('Control+Enter');
    await journalHas('sk-renamed');
    await tab.menu('File', 'docmanager:rename');
    await tab.page.locator('.jp-Dialog input').fill((notebook.path = 'after.ipynb'));
    await tab.page.locator('.jp-Dialog .jp-mod-accept').click();
    await tab.page.locator('.lm-TabBar-tab', { hasText: 'after.ipynb' }).waitFor();
    await tab.cell(1).locator('.cm-content').click();
    await tab.page.keyboard.press('Control+Enter');
    await tab.showsCounts(' 2');
    await tab.page.route(/outputs\/discard/, (route) => route.abort());
    await tab.menu('Edit', 'notebook:delete-cell');
    await tab.save();
    await journalHas('sk-renamed', false);
  });

  test('Save As and Discard warn only while a cell runs', slowOptions, async (t) => {
    const notebook = await Notebook.create(current(), 'warned.ipynb', ['1', `print("early", flush=True)\n${gate('warned')}`]);
    const tab = await Tab.open(await startBrowser(t, current()), notebook);
    const dialogs = async (): Promise<string[]> => {
      const texts = [];
      for (const command of ['docmanager:save-as', 'application:close']) {
        await tab.menu('File', command);
        texts.push(await tab.page.locator('.jp-Dialog').innerText());
        await tab.page.locator('.jp-Dialog').getByRole('button', { name: 'Cancel' }).click();
        await tab.page.locator('.jp-Dialog').waitFor({ state: 'detached' });
      }
      return texts;
    };
    await tab.runAll();
    await tab.shows(1, 'early\n');
    for (const text of await dialogs()) assert.match(text, /Cell 2 is still running/);
    notebook.pass('warned');
    await tab.showsCounts('12');
    for (const text of await dialogs()) assert.doesNotMatch(text, /running/);
  });

  test('a cell that is run while its notebook is being saved still gets its output', slowOptions, async (t) => {
    const notebook = await Notebook.create(current(), 'hasty.ipynb', ['0']);
    const tab = await Tab.open(await startBrowser(t, current()), notebook);
    await tab.edit(0, `${gate('hasty')}\nprint("done")`);
    await tab.page.route(/contents\/hasty\.ipynb(\?\d+)?$/, async (route) => {
      if (route.request().method() === 'PUT') {
        await tab.runAll();
        await notebook.reaches('hasty');
      }
      await route.continue();
    });
    // The run leaves the notebook unsaved, so only the response shows the end of the save.
    const saved = tab.page.waitForResponse((response) => response.request().method() === 'PUT' && response.url().includes('hasty.ipynb'));
    await tab.menu('File', 'docmanager:save');
    await saved;
    await tab.page.close();
    notebook.pass('hasty');
    await becomes(() => notebook.printed, ['done\n']);
  });

  test('code and output in a journal of 0.4.0 are offered or written, and its ledger is honoured', slowOptions, async (t) => {
    const fleet = current();
    const fixture = join(import.meta.dirname, '../../../fixtures/outputs-0.4.0');
    const notebook = await Notebook.create(fleet, 'earlier.ipynb', []);
    const next = fleet.follower;
    await fleet.move(next, 'end', () => {
      for (const [name, target] of [
        ['earlier.ipynb', 'notebooks/earlier.ipynb'],
        ['journal.jsonl', '.jupyter/outputs/earlier.0123456789ab.jsonl'],
        ['ledger.json', '.jupyter/outputs/ledger.json'],
      ] as const)
        writeFileSync(join(fleet.share, target), readFileSync(join(fixture, name)));
      next.container.inside('chown -R regent: /shared/.jupyter/outputs');
    });
    const saved = notebook.text;
    const tab = await Tab.open(await startBrowser(t, fleet), notebook);
    assert.equal(notebook.text, saved);
    await tab.banner.getByRole('button', { name: 'Restore' }).click();
    await tab.shows(1, 'edited\n');
    await tab.save();
    assert.deepEqual(notebook.sources, ['print("cleared")', 'print("edited")', 'print("added")']);
    assert.deepEqual(notebook.printed, ['', 'edited\n', 'added\n']);
  });
}
