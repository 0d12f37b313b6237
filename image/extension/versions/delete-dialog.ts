/** JupyterLab's delete dialog always says "permanently". It is replaced if the history can hold the selection, or a job depends on it. */
import { Dialog, showDialog, showErrorMessage } from '@jupyterlab/apputils';
import { DirListing } from '@jupyterlab/filebrowser';
import { previewDeletion } from './api.ts';

function warningFor(jobs: readonly string[]): string {
  const names = new Intl.ListFormat('en').format(jobs.map((name) => `"${name}"`));
  if (jobs.length === 0) return '';
  return jobs.length === 1 ? ` The job ${names} will fail without its notebook.` : ` The jobs ${names} will fail without their notebooks.`;
}

export function explainDeletions(): void {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its receiver below
  const deletePermanently = DirListing.prototype.delete;
  DirListing.prototype.delete = async function (this: DirListing): Promise<void> {
    const items = [...this.selectedItems()];
    const paths = items.map(({ path }) => path);
    // The drive of another extension has no history.
    const hasHistory = paths.length > 0 && this.model.driveName === '';
    const { isRestorable = false, jobs = [] } = (hasHistory ? await previewDeletion(paths).catch(() => null) : null) ?? {};
    if (!isRestorable && jobs.length === 0) return deletePermanently.call(this);
    const [what, them] = items.length === 1 ? [`"${items[0]?.name}"`, 'it'] : [`${items.length} items`, 'them'];
    const question = isRestorable
      ? `Delete ${what}? You can restore ${them} from File → Deleted Files for up to 30 days.`
      : `Permanently delete ${what}?`;
    const body = question + warningFor(jobs);
    const buttons = [Dialog.cancelButton(), Dialog.warnButton({ label: 'Delete' })];
    if (!(await showDialog({ title: 'Delete', body, buttons, defaultButton: 0 })).button.accept) return;
    const report = (error: Error): void => void showErrorMessage('Delete Failed', error);
    await Promise.all(paths.map((path) => this.model.manager.deleteFile(path).catch(report)));
    this.activate();
  };
}
