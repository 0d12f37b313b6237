/** JupyterLab's delete dialog always says "permanently". It is replaced if the server confirms that the history can hold the selection. */
import { Dialog, showDialog, showErrorMessage } from '@jupyterlab/apputils';
import { DirListing } from '@jupyterlab/filebrowser';
import { isRestorable } from './api.ts';

export function explainDeletions(): void {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its receiver below
  const deletePermanently = DirListing.prototype.delete;
  DirListing.prototype.delete = async function (this: DirListing): Promise<void> {
    const items = [...this.selectedItems()];
    const paths = items.map(({ path }) => path);
    // The drive of another extension has no history.
    const hasHistory = paths.length > 0 && this.model.driveName === '';
    if (!(hasHistory && (await isRestorable(paths).catch(() => false)))) return deletePermanently.call(this);
    const question =
      items.length === 1 ? `Delete "${items[0]?.name}"? You can restore it` : `Delete ${items.length} items? You can restore them`;
    const body = `${question} from File → Deleted Files for up to 30 days.`;
    const buttons = [Dialog.cancelButton(), Dialog.warnButton({ label: 'Delete' })];
    if (!(await showDialog({ title: 'Delete', body, buttons, defaultButton: 0 })).button.accept) return;
    const report = (error: Error): void => void showErrorMessage('Delete Failed', error);
    await Promise.all(paths.map((path) => this.model.manager.deleteFile(path).catch(report)));
    this.activate();
  };
}
