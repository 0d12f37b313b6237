/** What the panel's buttons do. */
import { Dialog, InputDialog, Notification, showDialog } from '@jupyterlab/apputils';
import { PathExt } from '@jupyterlab/coreutils';
import type { IDocumentManager } from '@jupyterlab/docmanager';
import type { DocumentRegistry } from '@jupyterlab/docregistry';
import type { FileBrowserModel } from '@jupyterlab/filebrowser';
import { hasStatus } from '../request.ts';
import * as api from './api.ts';

export class Restorer {
  readonly #documents: IDocumentManager;
  readonly #files: FileBrowserModel;

  constructor(documents: IDocumentManager, files: FileBrowserModel) {
    this.#documents = documents;
    this.#files = files;
  }

  /** Restores a deleted file or folder, and asks first if something else has taken its name. */
  async undelete(version: api.Version): Promise<void> {
    try {
      return await this.restore(version, version.path, false);
    } catch (error) {
      if (!hasStatus(error, 409)) throw error;
    }
    const [replace, rename] = [Dialog.warnButton({ label: 'Replace' }), Dialog.okButton({ label: 'Restore As…' })];
    const buttons = [Dialog.cancelButton(), ...(version.type === 'file' ? [replace] : []), rename];
    const { button } = await showDialog({ title: 'Restore', body: `"${version.path}" already exists.`, buttons });
    if (button.label === replace.label) await this.restore(version);
    else if (button.accept) await this.restoreAs(version);
  }

  /** Unsaved edits are saved first, so that they become a version too. */
  async restore(version: api.Version, to: string = version.path, mayReplace: boolean = true): Promise<void> {
    const contexts = to === version.path ? this.#contextsOf(to) : [];
    for (const context of contexts) if (context.model.dirty) await context.save();
    const { replacedCopy } = await api.restore(version, to, mayReplace);
    for (const context of contexts) {
      await context.revert();
      // JupyterLab counts the new content as an edit.
      context.model.dirty = false;
    }
    await this.#files.refresh();
    if (typeof replacedCopy !== 'string') Notification.success(`Restored ${to}`, { autoClose: 3000 });
    else {
      const body = `The history cannot hold the content that "${to}" had, so it is now in "${replacedCopy}".`;
      await showDialog({ title: 'Restored', body, buttons: [Dialog.okButton()] });
    }
  }

  async restoreAs(version: api.Version): Promise<void> {
    const extension = version.type === 'file' ? PathExt.extname(version.path) : '';
    const text = `${version.path.slice(0, version.path.length - extension.length)}-restored${extension}`;
    const { value } = await InputDialog.getText({ title: 'Restore As', label: 'New path', text, okLabel: 'Restore' });
    if (value !== null && value !== '') await this.restore(version, value, false);
  }

  /** A file can be open as a notebook and as text at once. */
  #contextsOf(path: string): DocumentRegistry.Context[] {
    const factories = [...this.#documents.registry.widgetFactories()];
    return [...new Set(factories.flatMap(({ name }) => this.#documents.findWidget(path, name)?.context ?? []))];
  }
}

export async function purgeVersion(version: api.Version): Promise<void> {
  const what = version.kind === 'deleted' ? `the deleted "${version.path}" and its versions` : `this version of "${version.path}"`;
  if (await confirmPurge(what)) await api.purgeVersion(version);
}

export async function purgeHistory(path: string, isFolder: boolean): Promise<void> {
  const what = isFolder ? `all deleted files, and all versions and checkpoints of every file, in "/${path}"` : `all versions of "${path}"`;
  if (await confirmPurge(what)) await api.purgeHistory(path);
}

async function confirmPurge(what: string): Promise<boolean> {
  const buttons = [Dialog.cancelButton(), Dialog.warnButton({ label: 'Purge' })];
  const body = `Permanently remove ${what}? Current files are not changed.`;
  return (await showDialog({ title: 'Purge', body, buttons, defaultButton: 0 })).button.accept;
}
