/** Tools that compare, pair and commit notebooks. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { becomes, Notebook } from '../../features/outputs/notebook.ts';
import type { Tool } from '../tool.ts';

export const git: Tool = {
  name: 'jupyterlab-git',
  packages: ['jupyterlab-git'],
  tested: "Shows a notebook's diff; stages, commits and pushes it",
  async prepare(world) {
    await world.shell(`git init -q --bare -b main origin.git; git clone -q origin.git project
      git config --global user.name Test; git config --global user.email test@localhost`);
    const notebook = await Notebook.create(world.fleet, 'project/model.ipynb', ['rate = 0']);
    await world.shell('cd project; git add .; git commit -qm Begin; git push -qu origin HEAD');
    const tab = await world.open(notebook);
    const { page } = tab;
    await page.locator('.lm-TabBar-tab[data-id="jp-git-sessions"]').click();
    const panel = page.locator('#jp-git-sessions');
    return async (round) => {
      await tab.edit(0, `rate = ${round}`);
      await tab.save();
      const file = panel.getByTitle(/^model\.ipynb • Modified/);
      await file.hover();
      await file.getByTitle('Diff this file').click();
      await page.locator('.nbdime-Widget .cm-content', { hasText: `rate = ${round - 1}` }).waitFor();
      await page.locator('.nbdime-Widget .cm-content', { hasText: `rate = ${round}` }).waitFor();
      await page.locator('#jp-main-dock-panel .lm-TabBar-tab.lm-mod-current .lm-TabBar-tabCloseIcon').click();

      await file.hover();
      await file.getByTitle('Stage this change').click();
      await panel.getByPlaceholder(/^Commit message/).fill(`Round ${round}`);
      await panel.getByRole('button', { name: 'Commit', exact: true }).click();
      await file.waitFor({ state: 'detached' });
      await page.getByRole('menuitem', { name: 'Git', exact: true }).click();
      await page.getByRole('menuitem', { name: 'Push to Remote', exact: true }).click();
      await becomes(() => world.shell('git -C origin.git log -1 --format=%s'), `Round ${round}`);
      assert.match(await world.shell('git -C origin.git show HEAD:model.ipynb'), new RegExp(`"rate = ${round}"`));
      assert.equal(await world.shell('git -C project status --short'), '');
    };
  },
};

export const jupytext: Tool = {
  name: 'Jupytext',
  packages: ['jupytext'],
  tested: 'A save updates the paired script; an edit of the script reaches the notebook, which keeps its outputs',
  async prepare(world) {
    const notebook = await Notebook.create(world.fleet, 'paired.ipynb', ['print(0)', 'note = 0']);
    await world.shell('jupytext --set-formats ipynb,py:percent paired.ipynb');
    const tab = await world.open(notebook);
    return async (round) => {
      await tab.edit(0, `print(${round} * 7)`);
      await tab.runAll();
      await tab.shows(0, `${round * 7}\n`);
      await tab.save();
      await becomes(() => readFileSync(notebook.file.replace(/ipynb$/, 'py'), 'utf8').includes(`# %%\nprint(${round} * 7)\n`), true);

      await world.shell(`sed -i 's/^note = .*/note = ${round}/' paired.py`);
      await tab.menu('File', 'docmanager:reload');
      await becomes(() => tab.cell(1).locator('.cm-content').innerText(), `note = ${round}`);
      await tab.shows(0, `${round * 7}\n`);
    };
  },
};

export const nbdime: Tool = {
  name: 'nbdime',
  packages: ['nbdime'],
  tested: 'Shows the diff against the checkpoint, and against the last commit',
  async prepare(world) {
    await world.shell('git init -q compared');
    const notebook = await Notebook.create(world.fleet, 'compared/draft.ipynb', ['depth = "committed"']);
    await world.shell('cd compared; git add .; git -c user.name=Test -c user.email=test@localhost commit -qm Begin');
    const tab = await world.open(notebook);
    // Opening adds metadata. An autosave of that would conflict with the writes below.
    await tab.save();
    const { page } = tab;
    const showsDiff = async (command: string, texts: readonly string[]): Promise<void> => {
      await page.locator(`.jp-NotebookPanel-toolbar [data-command="${command}"]`).click();
      await becomes(() => page.locator('.nbdime-Widget .cm-content', { hasText: 'depth' }).allInnerTexts(), texts);
      await page.locator('#jp-main-dock-panel .lm-TabBar-tab.lm-mod-current .lm-TabBar-tabCloseIcon').click();
    };
    return async (round) => {
      const [checkpoint, current] = [`depth = "checkpoint ${round}"`, `depth = "current ${round}"`];
      await Notebook.create(world.fleet, notebook.path, [checkpoint]);
      await world.fleet.api('POST', `contents/${notebook.path}/checkpoints`);
      await Notebook.create(world.fleet, notebook.path, [current]);
      await showsDiff('nbdime:diff-git', ['depth = "committed"', current]);
      await showsDiff('nbdime:diff-checkpoint', [checkpoint, current]);
      if (round === 1) return;
      // The diff must not have left Jupyter's working directory in the repository, or this kernel could not start.
      await page.close();
      await world.shell('rm -r compared');
      assert.equal(await world.shell('echo started'), 'started');
    };
  },
};
