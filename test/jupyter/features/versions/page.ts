/** The plugin in Chromium. `REGENT_PICTURES=1` saves the manual's screenshots. */
import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { clickTwice, openBrowser } from '../../../browser/visitor.ts';
import { until } from '../../../support/deadline.ts';
import { savePicture } from '../../../support/pictures.ts';
import { skipUnless } from '../../../support/prerequisites.ts';
import { baseUrl, contents, save, type Server } from './server.ts';

const load = 'import pandas as pd\nsales = pd.read_csv("data/sales.csv")';

/** A bar chart, with a script that must not run. */
const chart = (heights: readonly number[]): string =>
  `<svg xmlns="http://www.w3.org/2000/svg" width="240" height="90" onload="top.hasRun = true">${heights
    .map((height, k) => `<rect x="${15 + k * 55}" y="${90 - height}" width="45" height="${height}" fill="#1f77b4"/>`)
    .join('')}</svg>`;

function saveNotebook(source: string, text: string, heights: readonly number[]): Promise<unknown> {
  const data = { 'image/svg+xml': chart(heights), 'text/html': '<img src="none" onerror="top.hasRun = true">' };
  const cells = [
    { source: load, outputs: [] },
    { source, outputs: [{ output_type: 'stream', name: 'stdout', text }] },
    { source: 'by_quarter(paid).plot.bar()', outputs: [{ output_type: 'display_data', metadata: {}, data }] },
  ].map((cell, k) => Object.assign(cell, { cell_type: 'code', id: `c${k}`, metadata: {}, execution_count: k + 1 }));
  const metadata = { kernelspec: { name: 'python3', display_name: 'Python 3 (ipykernel)', language: 'python' } };
  return contents('PUT', 'sales.ipynb', { type: 'notebook', content: { cells, metadata, nbformat: 4, nbformat_minor: 5 } });
}

export function pageCases(current: () => Server): void {
  const skip = skipUnless(existsSync('/usr/bin/chromium'), 'Chromium is missing');

  test('JupyterLab restores an overwritten notebook and a deleted folder, purges, reverts and uploads', { skip }, async (t) => {
    const server = current();
    await saveNotebook('paid = sales[sales.paid]\nprint(paid.amount.sum())', '48210\n', [30, 55, 45, 80]);
    const original = server.read('sales.ipynb');
    await saveNotebook('print("<b>draft</b>")', '<b>draft</b>\n', []);
    await saveNotebook('paid = sales[sales.shipped]\nprint(paid.amount.mean())', '312\n', [60, 40, 70, 25]);
    await contents('POST', 'sales.ipynb/checkpoints');
    await contents('PUT', 'data', { type: 'directory' });
    await save('data/sales.csv', 'amount,paid\n');
    await save('notes.txt', 'draft', 'opened');
    const settings = `${baseUrl}lab/api/settings/@jupyterlab/docmanager-extension:plugin?token=token`;
    assert.ok((await fetch(settings, { method: 'PUT', body: JSON.stringify({ raw: '{"autosave": false}' }) })).ok);

    const browser = await openBrowser();
    t.after(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 1300, height: 520 } });
    page.setDefaultTimeout(120_000);
    const panel = page.locator('.regent-versions:visible');
    const list = panel.getByRole('listbox');
    const file = (name: string) => page.locator('.jp-DirListing-item', { hasText: name });
    const choose = (label: string) => page.locator('.lm-Menu').getByText(label, { exact: true }).click();
    const press = (name: string) => panel.getByRole('button', { name, exact: true }).click();
    const accept = () => page.locator('.jp-Dialog .jp-mod-accept').click();

    await page.goto(`${baseUrl}lab/tree/sales.ipynb?token=token`);
    await page.getByText('| Idle').waitFor();
    await page.locator('.jp-Notebook .cm-content').first().fill('unsaved = True');
    await page.getByRole('menuitem', { name: 'File', exact: true }).click();
    await choose('Earlier Versions');
    await panel.locator('del', { hasText: 'print("<b>draft</b>")' }).waitFor();
    assert.match(
      (await list.getByRole('option').first().textContent()) ?? '',
      /^\w{3} \d+ \w{3} \d{4}, [\d:]{8} \S+ · Checkpoint · same as now/,
    );
    await list.getByRole('option').last().click();
    await panel.locator('del', { hasText: '48210' }).waitFor();
    assert.deepEqual(await panel.locator('mark').allTextContents(), ['paid', 'shipped', 'sum', 'mean']);
    await panel.getByText('1 unchanged cell').waitFor();
    for (const name of ['Removed image', 'Added image'])
      await panel.getByRole('img', { name }).evaluate((image: { decode(): Promise<void> }) => image.decode());
    assert.equal(await page.evaluate('window.hasRun'), undefined);
    const colorOf = (name: string) => page.evaluate(`getComputedStyle(document.querySelector('.regent-versions-${name}')).backgroundColor`);
    assert.notEqual(await colorOf('restore'), await colorOf('purge'));
    const gapPx = await page.evaluate<number>(`[...document.querySelectorAll('.regent-diff > header > *')]
      .map((heading) => { const text = new Range(); text.selectNodeContents(heading); return text.getBoundingClientRect(); })
      .reduce((left, right) => right.left - left.right)`);
    assert.ok(gapPx >= 16, `the headings of the two sides are only ${gapPx} px apart`);
    // The picture omits the status bar, because this server has no cluster.
    await savePicture(page, 'versions', { clip: { x: 0, y: 0, width: 1300, height: 496 } });
    await press('Restore');
    await panel.getByText('No differences.').waitFor();
    assert.equal(server.read('sales.ipynb'), original);
    await panel.getByRole('combobox').selectOption({ index: 1 });
    await panel.locator('ins', { hasText: 'unsaved = True' }).waitFor();
    await file('sales.ipynb').dblclick();
    await page.locator('.jp-Notebook').getByText('48210').waitFor();

    await file('data').click({ button: 'right' });
    await page.locator('.lm-Menu [data-command="filebrowser:delete"]').click();
    await page.locator('.jp-Dialog').getByText('You can restore it').waitFor();
    await accept();
    await file('data').waitFor({ state: 'detached' });
    await file('sales.ipynb').click({ button: 'right' });
    await choose('Deleted Files');
    await list.getByRole('option', { name: 'data/' }).click();
    await press('Restore');
    await file('data').waitFor();
    assert.equal(server.read('data/sales.csv'), 'amount,paid\n');

    rmSync(join(server.share, 'notebooks/data'), { recursive: true });
    await file('sales.ipynb').click({ button: 'right' });
    await choose('Deleted Files');
    await list.getByRole('option', { name: 'data/sales.csv' }).click();
    await panel.locator('del', { hasText: 'amount,paid' }).waitFor();
    await savePicture(page, 'deleted-files', { clip: { x: 0, y: 0, width: 1300, height: 260 } });
    await press('Restore');
    await panel.getByText('No deleted files.').waitFor();
    assert.equal(server.read('data/sales.csv'), 'amount,paid\n');

    // A double click restores one file, and a new file of the same name is replaced only after a question.
    for (const name of ['taken.txt', 'other.txt', 'newest.txt']) {
      await save(name, 'old');
      await contents('DELETE', name);
    }
    await save('taken.txt', 'new');
    await file('sales.ipynb').click({ button: 'right' });
    await choose('Deleted Files');
    await list.getByRole('option', { name: 'newest.txt', selected: true }).waitFor();
    const restore = panel.getByRole('button', { name: 'Restore', exact: true });
    await clickTwice(restore);
    await file('newest.txt').waitFor();
    await list.getByRole('option', { name: 'taken.txt' }).click();
    await clickTwice(restore);
    await page.locator('.jp-Dialog').getByText('"taken.txt" already exists.').waitFor();
    assert.deepEqual([server.read('taken.txt'), await list.getByRole('option', { name: 'other.txt' }).count()], ['new', 1]);
    await page.getByRole('button', { name: 'Replace' }).click();
    await until('the file is replaced', () => server.read('taken.txt') === 'old', 60_000, 50);
    await file('newest.txt').click({ button: 'right' });
    await page.locator('.lm-Menu [data-command="filebrowser:delete"]').click();
    await accept();
    await list.getByRole('option', { name: 'newest.txt', selected: true }).waitFor();

    await file('sales.ipynb').click({ button: 'right' });
    await choose('Earlier Versions');
    await press('Restore As…');
    await accept();
    await file('sales-restored.ipynb').waitFor();
    assert.equal(server.read('sales-restored.ipynb'), original);
    await press('Purge All…');
    await accept();
    await panel.getByText('No earlier versions.').waitFor();

    // Revert to Checkpoint returns a file that had only saves to its content when it was opened.
    const created = page.waitForResponse((response) => response.url().includes('notes.txt/checkpoints') && response.status() === 201);
    await file('notes.txt').dblclick();
    await created;
    await page.locator('.jp-FileEditor').getByText('opened').click();
    await save('notes.txt', 'edited', 'edited again');
    await page.getByRole('menuitem', { name: 'File', exact: true }).click();
    await page.locator('.lm-Menu [data-command="docmanager:restore-checkpoint"]').click();
    await accept();
    await until('the file is reverted', () => server.read('notes.txt') === 'opened', 60_000, 50);

    // The chunks of an upload state the file's size.
    const [path, size] = [join(server.share, 'large.bin'), 2 ** 20 + 1];
    writeFileSync(path, Buffer.alloc(size));
    const chooser = page.waitForEvent('filechooser');
    const chunks: unknown[] = [];
    await page.route(/large\.bin/, (route) => {
      chunks.push(route.request().postDataJSON());
      return route.continue();
    });
    await page.locator('[data-jp-item-name="uploader"]').click();
    await (await chooser).setFiles(path);
    await file('large.bin').waitFor();
    assert.partialDeepStrictEqual(chunks, [{ chunk: 1, size }]);
    assert.equal(server.read('large.bin').length, size);
  });
}
