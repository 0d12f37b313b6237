/** Adapts JupyterLab's own use of the contents API to the history. */
import { Notification } from '@jupyterlab/apputils';
import { PathExt } from '@jupyterlab/coreutils';
import type { FileBrowserModel } from '@jupyterlab/filebrowser';
import type { Contents, Event } from '@jupyterlab/services';

/**
 * Hides automatically saved versions from JupyterLab's list of checkpoints. "Revert to Checkpoint" then offers each checkpoint once, and
 * JupyterLab still creates a checkpoint when it opens a file that has none.
 */
export function listOnlyCheckpoints(contents: Contents.IManager): void {
  const list = contents.listCheckpoints.bind(contents);
  contents.listCheckpoints = async (path) => (await list(path)).filter((entry) => !('kind' in entry) || entry.kind === 'checkpoint');
}

/**
 * Adds the file's total size to each chunk of an upload. On a full share, the server deletes old versions to make space only if it knows
 * that the whole upload will then fit.
 */
export function sendUploadSizes(contents: Contents.IManager, files: FileBrowserModel): void {
  const sizes = new Map<string, number>();
  const [upload, save] = [files.upload.bind(files), contents.save.bind(contents)];
  files.upload = (file, folder) => {
    const path = PathExt.join(folder ?? files.path, file.name);
    sizes.set(path, file.size);
    return upload(file, folder).finally(() => sizes.delete(path));
  };
  contents.save = (path, options) => {
    const size = sizes.get(PathExt.join(path));
    return save(path, options?.chunk === undefined || size === undefined ? options : { ...options, size });
  };
}

/** If the history cannot hold the content that "Revert to Checkpoint" replaces, the server copies it to a file. This shows its path. */
export function reportReplacedCopies(events: Event.IManager): void {
  events.stream.connect((_, { action, path }) => {
    if (action === 'copy' && typeof path === 'string' && path.includes('-before-restore'))
      Notification.warning(`The replaced content is now in ${path}`, { autoClose: false });
  });
}
