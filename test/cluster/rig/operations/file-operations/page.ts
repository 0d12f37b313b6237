/** What JupyterLab says about the memory limit, and before a deletion. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { openBrowser } from '../../../../browser/visitor.ts';
import { notebookOf } from '../../../../support/job-notebooks.ts';
import { slow } from '../../../../support/tags.ts';
import { assertNamesLimit, exceedLimit } from './memory.ts';
import { Workspace } from './workspace.ts';

async function openLab(browser: Browser, { cluster, path }: Workspace, file = ''): Promise<Page> {
  // With logins, a token does not start a session, so every request carries it.
  const extraHTTPHeaders = { authorization: `token ${cluster.token}` };
  const page = await browser.newPage({ viewport: { width: 1100, height: 520 }, extraHTTPHeaders });
  page.setDefaultTimeout(120_000);
  await page.goto(`${cluster.outside.url}/lab/workspaces/${path}/tree/${path}/${file}`, { waitUntil: 'commit' });
  return page;
}

export function pageTests(): void {
  test('the page names the memory limit, also after a reload, and does not offer to run the cell again', slow, async () => {
    await using work = await Workspace.open();
    await using browser = await openBrowser();
    await work.contents('PUT', 'table.ipynb', { type: 'notebook', content: notebookOf(await exceedLimit()) });
    const page = await openLab(browser, work, 'table.ipynb');
    await page.getByText('Python 3 (ipykernel) | Idle').first().waitFor();
    await page.locator('.jp-Cell .cm-content').click();
    await page.keyboard.press('Control+Enter');

    const assertExplained = async (): Promise<void> => {
      const banner = page.locator('.regent-OutputsBanner', { hasText: 'was interrupted' });
      await assertNamesLimit(await banner.innerText());
      await assertNamesLimit(await page.locator('.jp-OutputArea-output').innerText());
      assert.deepEqual(await banner.getByRole('button').allInnerTexts(), ['Dismiss']);
      assert.ok(
        await banner.locator('span').evaluate((text) => text.scrollWidth <= text.clientWidth && text.scrollHeight <= text.clientHeight),
      );
    };
    await assertExplained();
    await page.reload();
    await assertExplained();
  });

  test('the delete dialog says "permanently" only if something selected cannot be restored', slow, async () => {
    await using work = await Workspace.open();
    await using browser = await openBrowser();
    await work.asOwner('echo text >small.txt; mkdir folder; yes | head -c 105M | tee large.bin >folder/inner.bin');
    const page = await openLab(browser, work);
    const dialog = page.locator('.jp-Dialog-content');
    const dialogFor = async (...files: readonly string[]): Promise<string> => {
      const items = files.map((file) => page.locator('.jp-DirListing-item', { has: page.getByText(file, { exact: true }) }));
      for (const [k, item] of items.entries()) await item.click({ modifiers: k === 0 ? [] : ['Control'] });
      await items[0]?.click({ button: 'right' });
      await page.locator('.lm-Menu [data-command="filebrowser:delete"]').click();
      const text = await dialog.innerText();
      await dialog.getByRole('button', { name: 'Cancel' }).click();
      return text;
    };
    const recoverable = await dialogFor('small.txt');
    assert.match(recoverable, /Deleted Files/);
    assert.doesNotMatch(recoverable, /permanently/);
    for (const files of [['large.bin'], ['folder'], ['small.txt', 'large.bin']]) assert.match(await dialogFor(...files), /permanently/);
  });
}
