/** Notebook 7, which shows one document per page and has no status bar. */
import assert from 'node:assert/strict';
import { becomes, gate, Notebook } from '../../features/outputs/notebook.ts';
import type { Tool } from '../tool.ts';

export const notebook7: Tool = {
  name: 'Notebook 7',
  packages: ['notebook'],
  tested: "Opens a notebook at `/notebooks/`, and shows the cluster's status; a running cell keeps its connection and its output",
  async prepare(world) {
    const notebook = await Notebook.create(world.fleet, 'single.ipynb', [`print("early", flush=True)\n${gate('single')}\nprint("late")`]);
    const page = await world.context.newPage();
    page.setDefaultTimeout(120_000);
    const problems: string[] = [];
    page.on('console', (message) => {
      if (/regent:|Connection lost/.test(message.text())) problems.push(message.text());
    });
    await page.goto(world.url(`notebooks/${notebook.path}`));
    await page.locator('.jp-Notebook-ExecutionIndicator[data-status="idle"]').waitFor();
    await page.locator('.jp-InputPrompt').click();
    await page.keyboard.press('Control+Enter');
    const shown = async (): Promise<string> => (await page.locator('.jp-OutputArea-output').allTextContents()).join('');
    return async (round) => {
      if (round === 2) notebook.pass('single');
      await becomes(shown, round === 1 ? 'early\n' : 'early\nlate\n');
      await page.locator('.regent-Status span').first().waitFor();
      assert.deepEqual(problems, []);
    };
  },
};
