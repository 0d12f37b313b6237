/**
 * Registers the light theme under the default theme's name, if a package's settings name a theme that is not installed. JupyterLab would
 * otherwise show an error dialog on an unstyled page.
 */
import type { JupyterFrontEndPlugin } from '@jupyterlab/application';
import { IThemeManager } from '@jupyterlab/apputils';
import { ISettingRegistry } from '@jupyterlab/settingregistry';

/** How long to wait for the real theme. JupyterLab gives up after 1.5 s, so the substitute must be registered before that. */
const waitMs = 1_000;

const plugin: JupyterFrontEndPlugin<void> = {
  id: 'regent:theme',
  description: 'Shows the light theme in place of a default theme that is not installed.',
  autoStart: true,
  requires: [IThemeManager, ISettingRegistry],
  activate(app, themes: IThemeManager, registry: ISettingRegistry): void {
    const registered = Promise.race([app.started, new Promise((resolve) => setTimeout(resolve, waitMs))]);
    void Promise.all([registry.load('@jupyterlab/apputils-extension:themes'), registered]).then(([settings]) => {
      const name = settings.default('theme');
      if (typeof name !== 'string' || themes.themes.includes(name)) return;
      const load = (): Promise<void> => themes.loadCSS('@jupyterlab/theme-light-extension/index.css');
      themes.register({ name, displayName: `${name} (not installed)`, isLight: true, load, unload: () => Promise.resolve() });
    });
  },
};

export default [plugin];
