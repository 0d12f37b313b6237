/** The plugin for kept outputs: it shows cell output that the server recorded while this page was not receiving it. */
import type { JupyterFrontEndPlugin } from '@jupyterlab/application';
import { NotebookActions, type INotebookModel, type NotebookPanel } from '@jupyterlab/notebook';
import { KernelConnection } from '@jupyterlab/services';
import { Banner } from './banner.ts';
import { ContentsBridge } from './contents.ts';
import { InputBox } from './input-box.ts';
import { notifyOfLosses, suppressRestartDialog } from './loss-notice.ts';
import { NotebookRuns, type NotebookContext } from './notebook-runs.ts';
import { warnOfDiscard, warnOfSaveAs } from './warnings.ts';
import './style.css';

/**
 * A console can share a notebook's session, and its execute requests have cell ids too. This gives a null path to every such request that
 * has no hint, so that the server does not attribute it to the notebook.
 */
function markOtherRequests(): void {
  const { prototype } = KernelConnection;
  // oxlint-disable-next-line typescript/unbound-method
  const { requestExecute } = prototype;
  prototype.requestExecute = function (content, disposeOnDone, metadata) {
    return requestExecute.call(this, content, disposeOnDone, metadata?.['cellId'] ? { regent: { path: null }, ...metadata } : metadata);
  };
}

const plugin: JupyterFrontEndPlugin<void> = {
  id: 'regent:outputs',
  description: 'Shows the output of cells that another page has started, or that ran while no page was open.',
  autoStart: true,
  activate({ docRegistry, serviceManager }) {
    markOtherRequests();
    const bridge = new ContentsBridge(serviceManager.contents);
    // Several views can share one model.
    const notebooks = new WeakMap<INotebookModel, NotebookRuns>();
    NotebookActions.outputCleared.connect(
      (_, { notebook, cell }) => notebook.model && notebooks.get(notebook.model)?.onCleared(cell.model.id),
    );
    const runsOf = (context: NotebookContext): NotebookRuns => {
      let runs = notebooks.get(context.model);
      if (runs === undefined) {
        notebooks.set(context.model, (runs = new NotebookRuns(context)));
        bridge.add(runs);
        warnOfSaveAs(runs);
        notifyOfLosses(runs);
      }
      return runs;
    };
    docRegistry.addWidgetExtension('Notebook', {
      createNew(panel: NotebookPanel, context: NotebookContext) {
        const runs = runsOf(context);
        warnOfDiscard(panel, runs);
        suppressRestartDialog(panel);
        const [banner, input] = [new Banner(panel, runs), new InputBox(panel.content, runs)];
        panel.contentHeader.addWidget(banner);
        runs.changed.connect(() => banner.refresh(), banner);
        runs.changed.connect(() => input.refresh(), banner);
        context.model.cells.changed.connect(() => queueMicrotask(() => banner.refresh()), banner);
        return banner;
      },
    });
  },
};

export default [plugin];
