/** Adds a warning to JupyterLab's dialogs for Save As and for closing, if the choice would drop the output of a running cell. */
import { Dialog } from '@jupyterlab/apputils';
import type { NotebookPanel } from '@jupyterlab/notebook';
import { MessageLoop } from '@lumino/messaging';
import { cellNames } from './lost-cells.ts';
import type { NotebookRuns } from './notebook-runs.ts';

let pending: string | undefined;

Dialog.tracker.widgetAdded.connect((_, { node }) => {
  if (pending === undefined) return;
  const warning = Object.assign(document.createElement('p'), { textContent: pending, className: 'regent-OutputsWarning' });
  warning.setAttribute('role', 'alert');
  node.querySelector('.jp-Dialog-footer')?.before(warning);
  pending = undefined;
});

/** JupyterLab has no hook for these dialogs. It creates them in the same event loop task, so the warning expires after that task. */
function warnInNextDialog(indices: readonly number[], consequence: string): void {
  if (indices.length === 0) return;
  pending = `${cellNames(indices)} ${indices.length > 1 ? 'are' : 'is'} still running or queued. ${consequence}`;
  setTimeout(() => (pending = undefined));
}

export function warnOfSaveAs(runs: NotebookRuns): void {
  const saveAs = runs.context.saveAs.bind(runs.context);
  runs.context.saveAs = () => {
    warnInNextDialog(runs.unfinishedCells('all'), 'The new file will not get the remaining output. To keep it, cancel and use Rename.');
    return saveAs();
  };
}

export function warnOfDiscard(panel: NotebookPanel, runs: NotebookRuns): void {
  const install = (): void =>
    MessageLoop.installMessageHook(panel, (_, { type }) => {
      if (type === 'close-request' && runs.context.model.dirty)
        warnInNextDialog(runs.unfinishedCells('own'), 'Closing without saving drops the output. Save to keep it.');
      return true;
    });
  // The hook that is installed last runs first, and JupyterLab's own hook consumes the message.
  void runs.context.ready.then(install);
}
