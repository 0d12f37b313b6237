/** One notification for all open notebooks that have lost their kernels. It replaces JupyterLab's dialog for each of them. */
import { Notification } from '@jupyterlab/apputils';
import type { NotebookPanel } from '@jupyterlab/notebook';
import { describeNotice, type Process } from './lost-cells.ts';
import type { NotebookRuns } from './notebook-runs.ts';

/** A loss within this time of the previous one joins its notification. */
const joinMs = 60_000;

const notebooks = new Map<string, Process>();
let notification = '';
let lostAtMs = -Infinity;

function showNotice(): void {
  Notification.dismiss(notification);
  notification = Notification.warning(describeNotice(notebooks), { autoClose: false });
}

export function suppressRestartDialog(panel: NotebookPanel): void {
  // JupyterLab has no setting for it.
  const { _onSessionStatusChanged: showDialog } = panel as unknown as { _onSessionStatusChanged: () => void };
  panel.sessionContext.statusChanged.disconnect(showDialog, panel);
}

export function notifyOfLosses({ context, losses, changed }: NotebookRuns): void {
  let awaited: string | undefined;
  context.sessionContext.statusChanged.connect((_, status) => {
    if (status !== 'autorestarting') return;
    if (performance.now() > lostAtMs + joinMs) notebooks.clear();
    lostAtMs = performance.now();
    notebooks.set((awaited = context.path), losses.process);
    showNotice();
  });
  changed.connect(() => {
    if (awaited === undefined || losses.process.variables === 'pending') return;
    notebooks.set(awaited, losses.process);
    awaited = undefined;
    // JupyterLab drops the update of a notification that it has not drawn yet.
    if (document.getElementById(notification)) Notification.update({ id: notification, message: describeNotice(notebooks) });
    else if (Notification.manager.has(notification)) showNotice();
  });
}
