/** Adds "Schedule Notebook" and "Jobs" to the Run menu and the command palette. */
import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import { ICommandPalette, MainAreaWidget } from '@jupyterlab/apputils';
import { IMainMenu } from '@jupyterlab/mainmenu';
import { INotebookTracker } from '@jupyterlab/notebook';
import { hasStatus } from '../request.ts';
import { JobsPanel } from './panel.ts';
import { showJobDialog } from './schedule-dialog.ts';
import './style.css';

const commands = { schedule: 'regent:schedule-notebook', list: 'regent:jobs' };

function activate(app: JupyterFrontEnd, notebooks: INotebookTracker, palette: ICommandPalette | null, menu: IMainMenu | null): void {
  let tab: MainAreaWidget<JobsPanel> | undefined;

  async function open(path: string): Promise<void> {
    await app.serviceManager.contents.get(path, { content: false }).catch((error: unknown) => {
      throw hasStatus(error, 404) ? new Error(`"${path}" does not exist. It or its folder may have been renamed or deleted.`) : error;
    });
    await app.commands.execute('docmanager:open', { path });
  }

  function showJobs(selectedId?: string): void {
    if (tab === undefined || tab.isDisposed) {
      tab = new MainAreaWidget({ content: new JobsPanel(open) });
      app.shell.add(tab, 'main');
    }
    tab.content.selectedId = selectedId ?? tab.content.selectedId;
    app.shell.activateById(tab.id);
    tab.content.update();
  }

  app.commands.addCommand(commands.list, { label: 'Jobs', execute: () => showJobs() });
  app.commands.addCommand(commands.schedule, {
    label: 'Schedule Notebook…',
    isEnabled: () => notebooks.currentWidget !== null && notebooks.currentWidget === app.shell.currentWidget,
    async execute() {
      const context = notebooks.currentWidget?.context;
      if (context === undefined) return;
      // A job runs the file.
      if (context.model.dirty) await context.save();
      const job = await showJobDialog(context.path);
      if (job !== null) showJobs(job.id);
    },
  });

  const items = Object.values(commands).map((command) => ({ command }));
  for (const item of items) palette?.addItem({ ...item, category: 'Notebook Operations' });
  menu?.runMenu.addGroup(items, 1000);
}

const plugin: JupyterFrontEndPlugin<void> = {
  id: 'regent:jobs',
  description: 'Schedules notebooks, and lists jobs and their runs.',
  autoStart: true,
  requires: [INotebookTracker],
  optional: [ICommandPalette, IMainMenu],
  activate,
};

export default [plugin];
