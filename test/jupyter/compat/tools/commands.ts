/** Tools that run as commands. */
import assert from 'node:assert/strict';
import { Notebook } from '../../features/outputs/notebook.ts';
import { installSmallWheel } from '../../../support/small-wheel.ts';
import { chooseExport, type Tool } from '../tool.ts';

export const papermill: Tool = {
  name: 'papermill',
  packages: ['papermill'],
  tested: 'Runs a notebook with a parameter and a package from `pip install`',
  async prepare(world) {
    await world.shell(installSmallWheel('pip', 'for_papermill', 7));
    await Notebook.create(world.fleet, 'mill.ipynb', ['import for_papermill; print(factor * for_papermill.version)']);
    return async (round) => {
      const result = await Notebook.create(world.fleet, `milled-${round}.ipynb`, []);
      await world.shell(`papermill mill.ipynb ${result.path} -p factor ${round}`);
      assert.equal(result.printed.at(-1), `${7 * round}\n`);
    };
  },
};

export const nbconvert: Tool = {
  name: 'nbconvert',
  packages: ['nbconvert'],
  tested: '`--execute` finds a package from `pip install`; the File menu exports HTML',
  async prepare(world) {
    await world.shell(installSmallWheel('pip', 'for_nbconvert', 11));
    const notebook = await Notebook.create(world.fleet, 'report.ipynb', []);
    return async (round) => {
      await Notebook.create(world.fleet, notebook.path, [`import for_nbconvert; print("total", ${round} * for_nbconvert.version)`]);
      await world.shell(`jupyter nbconvert --execute --inplace ${notebook.path}`);
      assert.deepEqual(notebook.printed, [`total ${11 * round}\n`]);

      const tab = await world.open(notebook);
      await chooseExport(tab, 'HTML');
      // JupyterLab asks whether to sanitize the output, and then downloads the file in a new window.
      const [request] = await Promise.all([
        world.context.waitForEvent('request', (one) => one.url().includes('/nbconvert/html/')),
        tab.page.locator('.jp-Dialog .jp-mod-accept').click(),
      ]);
      const exported = await world.context.request.get(request.url(), { headers: { referer: tab.page.url() } });
      assert.match(await exported.text(), new RegExp(`total ${11 * round}`));
      await tab.page.close();
    };
  },
};

export const nbstripout: Tool = {
  name: 'nbstripout',
  packages: ['nbstripout'],
  tested: 'Its git filter commits a notebook without outputs, and the file keeps them',
  async prepare(world) {
    await world.shell(
      'git init -q stripped; cd stripped; git config user.name Test; git config user.email test@localhost; nbstripout --install',
    );
    return async (round) => {
      const notebook = await Notebook.create(world.fleet, 'stripped/work.ipynb', [`print(${round} * 1111)`]);
      const committed = await world.shell(
        'cd stripped; jupyter execute --inplace work.ipynb >/dev/null 2>&1; git add .; git commit -qm Work; git show HEAD:work.ipynb',
      );
      const { cells } = JSON.parse(committed) as { cells: { source: string[]; outputs: object[] }[] };
      assert.deepEqual(
        cells.map(({ source, outputs }) => ({ source, outputs })),
        [{ source: [`print(${round} * 1111)`], outputs: [] }],
      );
      assert.deepEqual(notebook.printed, [`${round * 1111}\n`]);
    };
  },
};
