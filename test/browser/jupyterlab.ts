/** Drives JupyterLab through its menus and keys, to exercise the server features that everyday work needs. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Locator, Page } from 'playwright-core';

/** A picture of two by one pixels, and a notebook that shows it and computes. */
const picture = 'iVBORw0KGgoAAAANSUhEUgAAAAIAAAABCAIAAAB7QOjdAAAADklEQVR4nGNgYGD4DwABBAEAfbLI3wAAAABJRU5ErkJggg==';
const notebook = {
  cells: [
    { cell_type: 'markdown', id: 'a', metadata: {}, source: '![a picture](walk.png)' },
    { cell_type: 'code', id: 'b', metadata: {}, source: 'answer = 6 * 7\nprint("it is", answer)', execution_count: null, outputs: [] },
    {
      cell_type: 'code',
      id: 'c',
      metadata: {},
      source: 'print("kept" if "answer" in globals() else "forgotten")',
      execution_count: null,
      outputs: [],
    },
  ],
  metadata: { kernelspec: { name: 'python3', display_name: 'Python 3 (ipykernel)', language: 'python' } },
  nbformat: 4,
  nbformat_minor: 5,
};

/**
 * Uploads, opens, runs, saves, renames, downloads, restarts a kernel, works in a terminal and deletes a full folder.
 *
 * @param page in a context that accepts downloads
 * @param url of JupyterLab, with its token
 */
export async function walkThroughJupyterLab(page: Page, url: string): Promise<void> {
  const command = (name: string): Locator => page.locator(`[data-command="${name}"]:visible`).first();
  const item = (name: string): Locator => page.locator('.jp-DirListing-item', { has: page.getByText(name, { exact: true }) });
  const fromMenuOf = async (name: string, what: string): Promise<void> => {
    await item(name).click({ button: 'right' });
    await page.locator(`.lm-Menu [data-command="${what}"]`).click();
  };
  const accept = (): Promise<void> => page.locator('.jp-Dialog .jp-mod-accept').click();

  page.setDefaultTimeout(120_000);
  await page.goto(url, { waitUntil: 'commit' });
  await page.locator('.jp-DirListing-content').waitFor();

  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), page.getByTitle('Upload Files').click()]);
  await chooser.setFiles([
    { name: 'walk.png', mimeType: 'image/png', buffer: Buffer.from(picture, 'base64') },
    { name: 'walk.ipynb', mimeType: 'application/json', buffer: Buffer.from(JSON.stringify(notebook)) },
  ]);
  await item('walk.png').waitFor();

  await item('walk.ipynb').dblclick();
  const shown = page.getByRole('img', { name: 'a picture' });
  await shown.waitFor();
  const width = await shown.evaluate(async (image) => {
    const element = image as unknown as { decode(): Promise<void>; naturalWidth: number };
    await element.decode();
    return element.naturalWidth;
  });
  assert.equal(width, 2, 'the picture in the notebook is shown');

  const cell = (k: number): Locator => page.locator('.jp-Notebook .jp-Cell').nth(k);
  const run = async (k: number, output: string): Promise<void> => {
    await cell(k).locator('.cm-content').click();
    await page.keyboard.press('Control+Enter');
    await cell(k).locator('.jp-OutputArea-output').getByText(output, { exact: true }).waitFor();
    // The cell's number comes after its output. If that is during a save, the notebook stays unsaved.
    await cell(k).getByText('[*]:').waitFor({ state: 'detached' });
  };
  // JupyterLab drops a cell that runs before the kernel is connected. The toolbar's indicator is idle even before that.
  await page.getByText('Python 3 (ipykernel) | Idle').first().waitFor();
  await run(1, 'it is 42');
  await run(2, 'kept');
  await command('notebook:restart-kernel').click();
  await accept();
  await run(2, 'forgotten');
  await page.keyboard.press('Control+s');
  await page.locator('.lm-TabBar-tab.jp-mod-dirty').waitFor({ state: 'detached' });

  await fromMenuOf('walk.ipynb', 'filebrowser:rename');
  await page.locator('.jp-DirListing-editor:visible').fill('walked.ipynb');
  await page.keyboard.press('Enter');
  await item('walked.ipynb').waitFor();
  const [download] = await Promise.all([page.waitForEvent('download'), fromMenuOf('walked.ipynb', 'filebrowser:download')]);
  const saved = readFileSync(await download.path(), 'utf8');
  assert.match(saved, /it is 42/);
  assert.match(saved, /forgotten/);

  await page.getByRole('menuitem', { name: 'File', exact: true }).click();
  await page.locator('.lm-Menu').getByText('New', { exact: true }).hover();
  await page.locator('.lm-Menu [data-command="terminal:create-new"]').click();
  await page.locator('.jp-Terminal .xterm-helper-textarea').focus();
  await page.keyboard.type('mkdir -p walked/deeper && mv walked.ipynb walk.png walked/deeper && exit\n');
  await page.locator('.jp-Terminal').waitFor({ state: 'detached' });
  await command('filebrowser:refresh').click();
  await fromMenuOf('walked', 'filebrowser:delete');
  await accept();
  await item('walked').waitFor({ state: 'detached' });
  assert.equal(await page.locator('.jp-Dialog').count(), 0, 'the page shows no dialog');
}
