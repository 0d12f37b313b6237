/** A package's default settings may name a theme that is not installed. JupyterLab would then show an error dialog on an unstyled page. */
import type { JupyterFrontEndPlugin } from '@jupyterlab/application';
import { IThemeManager } from '@jupyterlab/apputils';
import { ISettingRegistry } from '@jupyterlab/settingregistry';

/** JupyterLab waits 1.5 s for a theme to register. */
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
