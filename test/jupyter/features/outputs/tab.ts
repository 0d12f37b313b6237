/** One browser tab with a notebook in JupyterLab. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { BrowserContext, Locator, Page } from 'playwright-core';
import { openBrowser } from '../../../browser/visitor.ts';
import { token, type Fleet } from '../kernels/fleet.ts';
import { becomes, shutDownKernels, type Notebook } from './notebook.ts';

let workspaces = 0;

/** The browser and all kernels end with the test. */
export async function startBrowser(t: TestContext, fleet: Fleet): Promise<BrowserContext> {
  const browser = await openBrowser();
  t.after(() => browser.close().then(() => shutDownKernels(fleet)));
  return browser.newContext({ viewport: { width: 1100, height: 1400 } });
}

export class Tab {
  readonly page: Page;

  private constructor(page: Page) {
    this.page = page;
  }

  static open(browser: BrowserContext, { fleet, path }: Notebook, host = fleet.host): Promise<Tab> {
    return Tab.at(browser, host, path, token);
  }

  static async at(browser: BrowserContext, host: string, path: string, secret: string): Promise<Tab> {
    const tab = new Tab(await browser.newPage());
    tab.page.setDefaultTimeout(120_000);
    tab.page.on('dialog', (dialog) => void dialog.accept());
    await tab.page.goto(`http://${host}/lab/workspaces/w${++workspaces}/tree/${path}?token=${secret}`, { waitUntil: 'commit' });
    await tab.#untilConnected();
    return tab;
  }

  get banner(): Locator {
    return this.page.locator('.regent-OutputsBanner');
  }

  cell(index: number): Locator {
    return this.page.locator('.jp-Notebook .jp-Cell').nth(index);
  }

  async reload(): Promise<void> {
    await this.page.reload({ waitUntil: 'commit' });
    await this.#untilConnected();
  }

  async menu(name: string, command: string): Promise<void> {
    await this.page.getByRole('menuitem', { name, exact: true }).click();
    await this.page.locator(`.lm-Menu [data-command="${command}"]`).click();
  }

  runAll(): Promise<void> {
    return this.menu('Run', 'runmenu:run-all');
  }

  async edit(index: number, source: string): Promise<void> {
    await this.cell(index).locator('.cm-content').click();
    await this.page.keyboard.press('Control+a');
    await this.page.keyboard.insertText(source);
  }

  /** Adds an empty cell below the active one. */
  async insertBelow(): Promise<void> {
    const count = await this.page.locator('.jp-Notebook .jp-Cell').count();
    await this.page.locator('.jp-NotebookPanel-toolbar [data-command="notebook:insert-cell-below"]').click();
    await this.cell(count).waitFor();
  }

  async answer(prompt: string, value: string): Promise<void> {
    const input = this.page.locator('.jp-Stdin', { hasText: prompt }).locator('input');
    await input.fill(value);
    await input.press('Enter');
  }

  /** Fails if a dialog appears instead. */
  async save(): Promise<void> {
    const dialog = this.page.locator('.jp-Dialog');
    const saved = this.page.waitForResponse(
      (response) => response.request().method() === 'PUT' && /contents.*\.ipynb/.test(response.url()),
    );
    await this.menu('File', 'docmanager:save');
    await Promise.race([saved, dialog.waitFor()]);
    assert.deepEqual(await dialog.allTextContents(), []);
    await this.page.locator('.lm-TabBar-tab.jp-mod-dirty').waitFor({ state: 'detached' });
  }

  shows(index: number, text: string): Promise<void> {
    return becomes(async () => (await this.cell(index).locator('.jp-OutputArea-output').allTextContents()).join(''), text);
  }

  /** @param counts one character for each cell */
  showsCounts(counts: string): Promise<void> {
    return becomes(async () => (await this.page.locator('.jp-InputPrompt').allTextContents()).map((text) => text[1]).join(''), counts);
  }

  async #untilConnected(): Promise<void> {
    await this.page.getByText(/Python 3 \(ipykernel\) \| (Idle|Busy)/).waitFor();
    await this.page.locator('#jupyterlab-splash').waitFor({ state: 'detached' });
  }
}
