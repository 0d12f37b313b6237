/** With logins, shows the user's name, and removes from a viewer's page what the server would refuse. */
import type { JupyterFrontEnd, JupyterFrontEndPlugin } from '@jupyterlab/application';
import { IEditorExtensionRegistry } from '@jupyterlab/codemirror';
import { PageConfig } from '@jupyterlab/coreutils';
import { EditorState, Prec } from '@codemirror/state';
import { Widget } from '@lumino/widgets';
import { watchSession } from './session-watch.ts';
import './style.css';

/** Any other command is hidden, including those that an extension adds. */
const viewerCommands = [
  /^(application|tabsmenu|imageviewer|markdownviewer|htmlviewer):/,
  /^apputils:(activate-command-palette|display-notifications|print)$/,
  /^docmanager:(open|open-browser-tab|clone|download|reload|show-in-file-browser)$/,
  /^documentsearch:(start|end|highlightNext|highlightPrevious)$/,
  /^filebrowser:(open|open-path|open-browser-tab|download|copy-download-link|copy-path|share-main|refresh|go-up|toggle-(main|file-filter))$/,
  /^fileeditor:(copy|select-all|markdown-preview)$/,
  /^notebook:(move-cursor-(up|down)|enter-command-mode)$/,
  /^toc:(show-panel|toggle-collapse)$/,
];

function restrict({ commands, docRegistry }: JupyterFrontEnd, editors: IEditorExtensionRegistry): void {
  document.body.classList.add('regent-viewer');
  for (const test of ['isVisible', 'isEnabled'] as const) {
    const original = commands[test].bind(commands);
    commands[test] = (id, args) => viewerCommands.some((pattern) => pattern.test(id)) && original(id, args);
  }
  commands.notifyCommandChanged();
  const readOnly = Prec.highest(EditorState.readOnly.of(true));
  editors.addExtension({ name: 'regent:read-only', factory: () => ({ instance: () => readOnly, reconfigure: () => null }) });
  // Kept outputs and folded cells change a notebook's model, and closing it would then offer to save.
  docRegistry.addWidgetExtension('Notebook', {
    createNew(_, { model }) {
      model.stateChanged.connect(() => queueMicrotask(() => (model.dirty = false)));
    },
  });
}

const plugin: JupyterFrontEndPlugin<void> = {
  id: 'regent:logins',
  description: 'Shows who is logged in, and hides what a viewer may not do.',
  autoStart: true,
  requires: [IEditorExtensionRegistry],
  activate(app, editors: IEditorExtensionRegistry) {
    const name = PageConfig.getOption('regentUser');
    const role = PageConfig.getOption('regentRole');
    if (name === '') return;
    const link = Object.assign(document.createElement('a'), {
      href: `${PageConfig.getBaseUrl()}login/account`,
      target: '_blank',
      title: 'Password, personal tokens and logout',
    });
    const item = new Widget({ node: link });
    item.id = 'regent-user';
    app.shell.add(item, 'top', { rank: 1_000 });
    void watchSession(app, { name, role }, link);
    if (role === 'viewer') restrict(app, editors);
  },
};

export default [plugin];
