/** Tools that work inside cells. */
import { becomes, Notebook } from '../../features/outputs/notebook.ts';
import { until } from '../../../support/deadline.ts';
import { installSmallWheel } from '../../../support/small-wheel.ts';
import { runCell, type Tool } from '../tool.ts';

export const languageServer: Tool = {
  name: 'jupyterlab-lsp',
  packages: ['jupyterlab-lsp', 'python-lsp-server', 'pyflakes'],
  tested: 'Marks an undefined name; completes from a package that `pip install` has just added',
  async prepare(world) {
    const tab = await world.open(await Notebook.create(world.fleet, 'analysed.ipynb', ['', '']));
    const { page } = tab;
    return async (round) => {
      // The language server has ended with its container, and the extension does not reconnect.
      if (round === 2) await tab.reload();
      await world.shell(installSmallWheel('pip', `for_lsp_${round}`, 1));
      // Marks can overlap, and Playwright rejects a wait for a locator with several matches.
      const mark = tab
        .cell(0)
        .locator('.cm-lintRange', { hasText: `undefined_${round}` })
        .first();
      // The extension drops an edit that is made before it has connected to the language server.
      let attempt = 0;
      const isMarked = async (): Promise<boolean> => {
        attempt += 1;
        // An autosave may have kept the incomplete line below, and pyflakes then reports only the syntax error.
        await tab.edit(1, `print(${attempt})`);
        await tab.edit(0, `import for_lsp_${round} as added\nprint(undefined_${round}, ${attempt})`);
        return mark.waitFor({ timeout: 5_000 }).then(
          () => true,
          () => false,
        );
      };
      await until('the undefined name is marked', isMarked, 90_000);

      // The import is in another cell, which never runs, so the kernel's completer cannot know the name.
      // The language server reads the leader's copy of the packages, which follows an install within seconds.
      const completes = async (): Promise<boolean> => {
        await page.keyboard.press('Escape');
        await tab.edit(1, 'added.');
        await page.keyboard.press('Tab');
        const item = page.locator('.jp-Completer-item', { hasText: 'version' });
        return item.waitFor({ timeout: 5_000 }).then(
          () => true,
          () => false,
        );
      };
      await until('the new package is completed', completes, 60_000);
      await page.keyboard.press('Escape');
    };
  },
};

export const codeFormatter: Tool = {
  name: 'jupyterlab-code-formatter',
  packages: ['jupyterlab-code-formatter', 'black', 'isort'],
  tested: 'Formats a notebook with isort and Black',
  async prepare(world) {
    const notebook = await Notebook.create(world.fleet, 'untidy.ipynb', ['']);
    const tab = await world.open(notebook);
    return async (round) => {
      await tab.edit(0, `import sys\nimport os\nx={'round':${round}}`);
      await tab.page.getByTitle('Format notebook').click();
      await tab.cell(0).getByText(`x = {"round": ${round}}`).waitFor();
      await tab.save();
      await becomes(() => notebook.sources, [`import os\nimport sys\n\nx = {"round": ${round}}`]);
    };
  },
};

export const executeTime: Tool = {
  name: 'jupyterlab-execute-time',
  packages: ['jupyterlab-execute-time'],
  tested: "Shows a cell's duration, and saves its times",
  async prepare(world) {
    const notebook = await Notebook.create(world.fleet, 'timed.ipynb', ['print(1)', 'print(2)']);
    const tab = await world.open(notebook);
    return async (round) => {
      const startedAt = Date.now();
      await runCell(tab, round - 1);
      await tab
        .cell(round - 1)
        .getByText(/^Last executed at .* in \d/)
        .waitFor();
      await tab.save();
      const times = () => (notebook.cells[round - 1]?.metadata ?? {}) as { execution?: Record<string, string> };
      await until('the times are saved', () => Date.parse(times().execution?.['shell.execute_reply'] ?? '') >= startedAt, 40_000, 100);
    };
  },
};
