/** Published extensions, installed from a notebook or already in the image. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory } from '../../../../src/host/image/image.ts';
import { fetchWheels } from '../../../../src/host/image/wheels.ts';
import { slow } from '../../../support/tags.ts';
import { KernelClient } from '../kernels/client.ts';
import { runCell, served } from './page.ts';
import { install, logIn, request, type World } from './world.ts';

/** The first call needs a package index, so make it outside the test's namespace. */
export const provideRealWheels = (): Promise<string> =>
  fetchWheels(cacheDirectory(), [join(import.meta.dirname, '../../../fixtures/lab-extensions/requirements.txt')]);

const widget = `import anywidget
class Hello(anywidget.AnyWidget):
    _esm = 'export default { render({ el }) { el.className = "hello"; el.textContent = "Hello"; } }'
Hello()`;

export function realExtensionCases(world: () => World): void {
  const addRealWheels = async (): Promise<void> =>
    cpSync(await provideRealWheels(), join(world().fleet.share, 'wheels'), { recursive: true });
  const assertNotebookRuns = async (name: string): Promise<void> => (await runCell(world(), name, '6 * 7', ':text("42")')).close();

  test('notebooks open after jupyter-collaboration and jupyterlab-git are installed, and after they are uninstalled', slow, async (t) => {
    const { fleet } = world();
    await addRealWheels();
    const before = await served(fleet);
    const kernel = await KernelClient.start(fleet);
    t.after(() => kernel.shutDown());
    const collaboration = install(fleet, 'jupyter-collaboration');
    assert.match(collaboration, /jupyter-collaboration, .* cannot work in a cluster/);
    assert.doesNotMatch(collaboration, /into the image/);
    const git = await kernel.run('%pip install -q --no-index -f /shared/wheels jupyterlab-git');
    assert.match(git, /' jupyterlab-git nbdime >> requirements\.txt && \.\/regent apply --requirements requirements\.txt/);
    assert.deepEqual(await served(fleet), before);
    await assertNotebookRuns('installed');
    assert.equal(logIn(fleet, 'pip uninstall -qy jupyter-collaboration jupyterlab-git'), '');
    assert.deepEqual(await served(fleet), before);
  });

  test('a theme, a language pack and a widget library work after an install', slow, async (t) => {
    const { fleet } = world();
    await addRealWheels();
    assert.equal(install(fleet, 'jupyterlab-night jupyterlab-language-pack-de-DE anywidget'), '');
    const settings = '/shared/.jupyter/user-settings/@jupyterlab';
    t.after(() => logIn(fleet, `rm -r ${settings}`));
    logIn(
      fleet,
      `mkdir -p ${settings}/{apputils,translation}-extension
      echo '{"theme": "JupyterLab Night"}' > ${settings}/apputils-extension/themes.jupyterlab-settings
      echo '{"locale": "de_DE"}' > ${settings}/translation-extension/plugin.jupyterlab-settings`,
    );
    const page = await runCell(world(), 'themed', widget, '.hello');
    t.after(() => page.close());
    await page.locator('body[data-jp-theme-name="JupyterLab Night"]').waitFor({ state: 'attached' });
    await page.getByRole('menuitem', { name: 'Datei' }).waitFor();
    assert.match(await (await request(fleet, '/lab/api/themes/jupyterlab-night/index.css')).text(), /--jp-layout-color0/);
  });

  test('notebooks open in an image that already has jupyter-collaboration', slow, async () => {
    const { fleet } = world();
    await addRealWheels();
    const next = fleet.follower;
    next.container.inside(`umask 022; env -i /opt/jupyter/bin/pip install -q --no-index -f /shared/wheels jupyter-collaboration`);
    next.container.inside('sv -w 20 force-stop jupyter; true');
    await fleet.move(next);
    assert.match(next.container.inside('cat /run/regent/jupyter-log/current'), /The server extension jupyter_server_ydoc is disabled/);
    await assertNotebookRuns('listed');
  });
}
