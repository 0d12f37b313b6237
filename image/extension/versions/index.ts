/** Adds "Earlier Versions" and "Deleted Files" to the File menu, the file browser's context menu and the command palette. */
import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import { ICommandPalette, MainAreaWidget } from '@jupyterlab/apputils';
import { IDocumentManager } from '@jupyterlab/docmanager';
import { IDefaultFileBrowser } from '@jupyterlab/filebrowser';
import { IMainMenu } from '@jupyterlab/mainmenu';
import { historyIcon } from '@jupyterlab/ui-components';
import { Restorer } from './actions.ts';
import { listOnlyCheckpoints, reportReplacedCopies, sendUploadSizes } from './contents.ts';
import { explainDeletions } from './delete-dialog.ts';
import { VersionsPanel } from './panel.ts';
import './style.css';

const commands = { ofDocument: 'regent:versions', ofSelection: 'regent:versions-of-selection', deleted: 'regent:deleted-files' };

function activate(
  app: JupyterFrontEnd,
  documents: IDocumentManager,
  browser: IDefaultFileBrowser,
  palette: ICommandPalette | null,
  menu: IMainMenu | null,
): void {
  explainDeletions();
  listOnlyCheckpoints(app.serviceManager.contents);
  reportReplacedCopies(app.serviceManager.events);
  sendUploadSizes(app.serviceManager.contents, browser.model);
  const restorer = new Restorer(documents, browser.model);
  const tabs = new Set<MainAreaWidget<VersionsPanel>>();

  function openTab(path: string, isFolder: boolean): MainAreaWidget<VersionsPanel> {
    const tab = new MainAreaWidget({ content: new VersionsPanel(path, isFolder, restorer, app.serviceManager.contents) });
    tabs.add(tab);
    tab.disposed.connect(() => tabs.delete(tab));
    app.shell.add(tab, 'main');
    return tab;
  }

  function addCommand(id: string, label: string, currentPath: () => string | undefined): void {
    app.commands.addCommand(id, {
      label,
      icon: historyIcon.bindprops({ stylesheet: 'menuItem' }),
      isEnabled: () => currentPath() !== undefined,
      execute() {
        const path = currentPath();
        if (path === undefined) return;
        const tab = [...tabs].find(({ content }) => content.path === path) ?? openTab(path, id === commands.deleted);
        app.shell.activateById(tab.id);
        tab.content.update();
      },
    });
  }

  addCommand(commands.ofDocument, 'Earlier Versions', () => {
    const widget = app.shell.currentWidget;
    return widget === null ? undefined : documents.contextForWidget(widget)?.path;
  });
  addCommand(commands.ofSelection, 'Earlier Versions', () => [...browser.selectedItems()].find(({ type }) => type !== 'directory')?.path);
  addCommand(commands.deleted, 'Deleted Files', () => browser.model.path);

  app.contextMenu.addItem({ command: commands.ofSelection, selector: '.jp-DirListing-item[data-isdir="false"]', rank: 9 });
  app.contextMenu.addItem({ command: commands.deleted, selector: '.jp-DirListing-content', rank: 60 });
  const items = [{ command: commands.ofDocument }, { command: commands.deleted }];
  for (const item of items) palette?.addItem({ ...item, category: 'File Operations' });
  menu?.fileMenu.addGroup(items, 5);
}

const plugin: JupyterFrontEndPlugin<void> = {
  id: 'regent:versions',
  description: 'Lists, compares, restores and purges earlier versions and deleted files.',
  autoStart: true,
  requires: [IDocumentManager, IDefaultFileBrowser],
  optional: [ICommandPalette, IMainMenu],
  activate,
};

export default [plugin];
