/** Kept outputs in the page. The server's side is regent_outputs. */
import type { JupyterFrontEndPlugin } from '@jupyterlab/application';
import { NotebookActions, type INotebookModel, type NotebookPanel } from '@jupyterlab/notebook';
import { Banner } from './banner.ts';
import { ContentsBridge } from './contents.ts';
import { InputBox } from './input-box.ts';
import { NotebookRuns, type NotebookContext } from './notebook-runs.ts';
import './style.css';

const plugin: JupyterFrontEndPlugin<void> = {
  id: 'regent:outputs',
  description: 'Shows the output of cells that another page has started, or that ran while no page was open.',
  autoStart: true,
  activate({ docRegistry, serviceManager }) {
    const bridge = new ContentsBridge(serviceManager.contents);
    // Several views can share one model.
    const notebooks = new WeakMap<INotebookModel, NotebookRuns>();
    NotebookActions.outputCleared.connect(
      (_, { notebook, cell }) => notebook.model && notebooks.get(notebook.model)?.onCleared(cell.model.id),
    );
    docRegistry.addWidgetExtension('Notebook', {
      createNew(panel: NotebookPanel, context: NotebookContext) {
        const runs = notebooks.get(context.model) ?? new NotebookRuns(context);
        if (!notebooks.has(context.model)) bridge.add(runs);
        notebooks.set(context.model, runs);
        const [banner, input] = [new Banner(panel, runs), new InputBox(panel.content, runs)];
        panel.contentHeader.addWidget(banner);
        runs.changed.connect(() => banner.refresh(), banner);
        runs.changed.connect(() => input.refresh(), banner);
        context.model.cells.changed.connect(() => queueMicrotask(() => banner.isDisposed || banner.refresh()), banner);
        return banner;
      },
    });
  },
};

export default [plugin];
