/** Kept outputs with Jupytext, which derives its own contents manager. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { Fleet } from '../features/kernels/fleet.ts';
import { isInNamespace, rerunInNamespace } from '../../contract/namespace.ts';
import { becomes, gate, Notebook, untilIdle } from '../features/outputs/notebook.ts';
import { startBrowser, Tab } from '../features/outputs/tab.ts';
import { noNode } from '../../contract/ports/real-node.ts';
import { provideCompatImage } from './image.ts';

function cases(): void {
  let fleet: Fleet;
  before(async () => {
    fleet = await Fleet.create(await provideCompatImage());
    await fleet.serve(await fleet.add());
  });
  after(() => fleet.close());

  /** Returns the notebook and the path of its script. */
  async function createPair(name: string, sources: readonly string[]): Promise<[Notebook, string]> {
    const notebook = await Notebook.create(fleet, `${name}.ipynb`, sources);
    const { content } = await fleet.api<{ content: { metadata: object } }>('GET', `contents/${notebook.path}`);
    content.metadata = { ...content.metadata, jupytext: { formats: 'ipynb,py:percent' } };
    await fleet.api('PUT', `contents/${notebook.path}`, { type: 'notebook', content });
    return [notebook, notebook.file.replace(/ipynb$/, 'py')];
  }

  const opensBoth = async (name: string): Promise<void> => {
    for (const extension of ['ipynb', 'py']) await fleet.api('GET', `contents/${name}.${extension}?type=notebook`);
  };

  test('after an edit, a run and a closed page, both files open, and one click restores edit and output', async (t) => {
    const browser = await startBrowser(t, fleet);
    const [notebook, script] = await createPair('edited', ['print("old")']);
    const first = await Tab.open(browser, notebook);
    await first.edit(0, 'print("new")');
    await first.runAll();
    await first.shows(0, 'new\n');
    await first.page.close();
    await becomes(() => notebook.reportedSources(), ['print("new")']);
    await opensBoth('edited');
    const second = await Tab.open(browser, notebook);
    await second.banner.getByRole('button', { name: 'Restore' }).click();
    await second.shows(0, 'new\n');
    await second.save();
    assert.deepEqual([notebook.sources[0], notebook.printed[0]], ['print("new")', 'new\n']);
    assert.match(readFileSync(script, 'utf8'), /print\("new"\)/);
    assert.deepEqual(await notebook.reportedSources(), []);
  });

  test('saved code gets its output, the script keeps its bytes, and a changed script stops the writes', async (t) => {
    const browser = await startBrowser(t, fleet);
    const [notebook, script] = await createPair('paired', ['LR = 0.1', '0']);
    const first = await Tab.open(browser, notebook);
    const steps = ['a', 'b', 'c'].map((letter, k) => `print("${letter}", flush=True)\n${gate(`pair${k + 1}`)}\n`);
    await first.edit(1, `${steps.join('')}print(LR)`);
    await first.runAll();
    await first.shows(1, 'a\n');
    await first.save();
    await first.page.close();
    // Jupytext would remove this space if it wrote the script.
    const text = readFileSync(script, 'utf8').replace('# %%\n', '# %% \n');
    writeFileSync(script, text);
    notebook.pass('pair1');
    await becomes(() => notebook.printed[1], 'a\nb\n');
    await opensBoth('paired');
    assert.equal(readFileSync(script, 'utf8'), text);

    const second = await Tab.open(browser, notebook);
    await second.shows(1, 'a\nb\n');
    await second.save();
    await second.page.close();
    notebook.pass('pair2');
    await becomes(() => notebook.printed[1], 'a\nb\nc\n');
    const [saved, savedScript] = [notebook.text, readFileSync(script, 'utf8')];
    writeFileSync(script, savedScript.replace('0.1', '0.5'));
    notebook.pass('pair3');
    await untilIdle(fleet);
    await opensBoth('paired');
    assert.deepEqual([notebook.text, readFileSync(script, 'utf8')], [saved, savedScript.replace('0.1', '0.5')]);
    const third = await Tab.open(browser, notebook);
    await third.banner.getByRole('button', { name: 'Restore' }).waitFor();
    await third.page.close();
    writeFileSync(script, savedScript);
    await becomes(() => notebook.printed[1], 'a\nb\nc\n0.1\n');
  });

  test('the output of a script that was opened as a notebook is offered in its pair', async (t) => {
    const browser = await startBrowser(t, fleet);
    const [notebook, script] = await createPair('script', ['print("from the script")']);
    const first = await Tab.open(browser, notebook);
    await first.save();
    const text = readFileSync(script, 'utf8');
    await first.menu('File', 'application:close');
    await first.page.locator('.jp-DirListing-item', { hasText: 'script.py' }).click({ button: 'right' });
    await first.page.locator('.lm-Menu-item', { hasText: 'Open With' }).click();
    await first.page.locator('.lm-Menu-item', { hasText: 'Jupytext Notebook' }).click();
    await first.page.getByText('Python 3 (ipykernel) | Idle').waitFor();
    await first.runAll();
    await first.shows(0, 'from the script\n');
    await first.page.close();

    const second = await Tab.open(browser, notebook);
    assert.equal(readFileSync(script, 'utf8'), text);
    await second.banner.getByRole('button', { name: 'Restore' }).click();
    await second.shows(0, 'from the script\n');
    await second.save();
    assert.equal(notebook.printed[0], 'from the script\n');
  });
}

if (isInNamespace) describe('Jupytext', cases);
else {
  // rerunInNamespace has its own timeout.
  test('kept outputs with Jupytext', { skip: noNode, timeout: Infinity }, async (t) => {
    // The namespace has no route to the package index.
    await provideCompatImage();
    await rerunInNamespace(t, import.meta.filename);
  });
}
